#!/bin/sh
# http_tools.sh -- checks the HTTP API with outside programs: an OpenAPI validator and the Rust example.
#   TIDELOCK_BUILD=build sh tests/clients/http_tools.sh
# It needs Cargo with rustfmt and Clippy, in a version that builds ureq 3.
set -eu
TIDELOCK_BUILD=$(cd "${TIDELOCK_BUILD:-build}" && pwd)
export TIDELOCK_BUILD
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM

python3 -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet openapi-spec-validator
python3 -B tests/cluster/http/openapi.py "$work/venv/bin/openapi-spec-validator"

cp -R examples/http/rust "$work/rust"
(cd "$work/rust" && cargo fmt --check && cargo clippy --quiet -- -D warnings && cargo build --quiet)
python3 -B tests/cluster/http/http_examples.py "$work/rust/target/debug/worker"
