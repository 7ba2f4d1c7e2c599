#!/bin/sh
# conformance.sh -- every client library follows the rules in tests/clients/rules.
set -eu
cd "$(dirname "$0")/../../.."
set --
for language in c lua python javascript go java; do
    if [ -x "tests/clients/$language/run" ]; then
        set -- "$@" "$language"
    else
        echo "# $language is not tested: it has no driver yet"
    fi
done
[ -x tests/clients/python/run ] || set -- "$@" --part retries 'python3 -B tests/clients/driver.py'
exec python3 -B tests/clients/conformance.py --secured "$@"
