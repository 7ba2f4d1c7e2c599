#!/bin/sh
# kubernetes.sh -- the Kubernetes manifest, with pods of the test's own; see kubernetes.py.
python3 -c "import yaml" 2>/dev/null || {
    echo "1..0 # SKIP python3-yaml is missing: sh .ci/packages test"
    exit 0
}
set -- unshare --map-root-user --net --mount --propagation private
"$@" true 2>/dev/null || {
    echo "1..0 # SKIP this user may make no network of its own"
    exit 0
}
exec "$@" python3 -B "$(dirname "$0")/kubernetes.py"
