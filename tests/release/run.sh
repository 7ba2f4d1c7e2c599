#!/bin/sh
# Builds a release in DIR, and tests what is too slow for tests/run.sh. .ci/nightly runs this as root.
#   sh tests/release/run.sh DIR
set -eu
work=${1:?usage: $0 DIR}
cd "$(dirname "$0")/../.."
sh .ci/packages build test ci package arm64

export TIDELOCK_RELEASE="$work/release"
env -u TIDELOCK_BUILD python3 -B cli/packaging/release/build.py "$TIDELOCK_RELEASE" --work "$work"

export TIDELOCK_BUILD="$work/debian/build"
tests/lib/exec.sh tests/cluster/operations/self_contained.py
sh tests/release/new_user.sh "$TIDELOCK_RELEASE"
tests/lib/exec.sh tests/release/arm64.py
sh tests/release/arm64_units.sh "$work"
