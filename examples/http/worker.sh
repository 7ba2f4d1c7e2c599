#!/bin/sh
# Holds a lock over HTTP, and copies the configuration /app/colour to /report until the lock is lost.
# Needs curl and jq.
#
#     TIDELOCK_URL=http://127.0.0.1:PORT sh worker.sh
set -eu

api() { # METHOD PATH [CURL OPTION...]
    method=$1 path=$2
    shift 2
    curl --silent --show-error --fail --max-time 60 -X "$method" "$TIDELOCK_URL/v1/$path" "$@"
}

grant=$(api POST "locks/locks/report?ttl=2m&wait=50s")
lease=$(echo "$grant" | jq -r .lease)
trap 'api DELETE "leases/$lease" >/dev/null' EXIT
trap 'exit 1' INT TERM
echo "holding the lock with token $(echo "$grant" | jq -r .token)"

while :; do
    config=$(api GET "nodes/app/colour?recursive")
    colour=$(printf %s "$config" | jq -r '.nodes[0].data')
    cursor=$(printf %s "$config" | jq -r .cursor)
    # The servers reject this write once the lock is lost.
    printf %s "$colour" | api PUT nodes/report -H "Tidelock-Lease: $lease" --data-binary @- >/dev/null
    echo "reported $colour"

    # Each poll ends well within the lease's time to live.
    events=0
    while [ "$events" = 0 ]; do
        changes=$(api GET "watch?path=/app/colour&cursor=$cursor&wait=30s")
        events=$(printf %s "$changes" | jq '.events | length')
        cursor=$(printf %s "$changes" | jq -r .cursor)
        api POST "leases/$lease/renew" >/dev/null || { echo "lost the lock"; exit 1; }
    done
done
