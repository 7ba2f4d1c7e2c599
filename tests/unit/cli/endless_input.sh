#!/bin/sh
# endless_input.sh -- every reader rejects input that is endless or is not a file.
#
# Method: each command runs with limited time and memory, and must exit with the given status and
# message. No server is needed: a command that has accepted its input reports "unreachable".
set -u
PATH=${TIDELOCK_BUILD:?set it to the build directory}/bin:$PATH
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
unset TIDELOCK_ACCESS TIDELOCK_TLS
export TIDELOCK_SERVERS="unix:$work/no-server"
export MALLOC_ARENA_MAX=1 # an arena for each thread would use up the address space
count=0 failed=0
mkfifo fifo
mkdir directory

# Sanitizers reserve terabytes of address space, so their builds run without the limit.
memory="ulimit -v 400000;"
sh -c "$memory tidelock --version && tidelockd --version" >/dev/null 2>&1 || memory=""

rule() { # NAME STATUS MESSAGE COMMAND
    count=$((count + 1))
    timeout 120 sh -c "$memory $4" >out 2>&1 </dev/null
    status=$?
    if [ "$status" -eq "$2" ] && grep -qF -- "$3" out; then
        echo "ok $count - $1"
    else
        echo "not ok $count - $1"
        echo "# $4: status $status, expected $2 and '$3'; output:"
        head -c 600 out | sed 's/^/# /'
        failed=$((failed + 1))
    fi
}

# shellcheck disable=SC2016  # the shell of each rule expands it
nodes='printf "{\"nodes\":["; yes "{\"path\":\"/a\",\"data\":\"$(printf %01000d 0)\"},"'
rule import_rejects_the_first_invalid_byte 2 "at byte 1" "yes | tidelock import json -"
rule import_does_not_wait_for_the_end_of_invalid_input 2 "at byte 2" \
    "(printf '{x'; while printf ' '; do sleep 0.1; done) | tidelock import json -"
rule import_rejects_zeros 2 "at byte 1" "tidelock import json /dev/zero"
rule import_rejects_endless_spaces 2 "16 MiB" "yes ' ' | tidelock import json -"
rule import_rejects_an_endless_string 2 "16 MiB" \
    "(printf '\"'; tr '\\0' a </dev/zero) | tidelock import json -"
rule import_rejects_an_endless_object 2 "10000 members" \
    "(printf '{'; seq -f '\"%.0f\":1,' 1 inf) | tidelock import json -"
rule import_rejects_a_directory 1 "Is a directory" "tidelock import json directory"
rule import_accepts_a_large_stream 3 "unreachable" \
    "( ($nodes) | head -n 20000 | awk '{ sub(\"/a\", \"/a\" NR) } 1'; echo '{\"path\":\"/\"}]}') |
     tidelock import json - --timeout 100ms"
if [ -n "$memory" ]; then
    rule import_rejects_endless_nodes 1 "third of the available memory" \
        "($nodes) | tidelock import json -"
else
    count=$((count + 1))
    echo "ok $count - import_rejects_endless_nodes # SKIP this build cannot run with a memory limit"
fi

rule config_rejects_zeros 2 "NUL byte" "tidelockd --config /dev/zero"
rule config_rejects_endless_comments 2 "1 MiB" "yes '#' | tidelockd --config /dev/stdin"
rule config_rejects_a_directory 2 "Is a directory" "tidelockd --config directory"

server="tidelockd --id 1 --data data --client unix:$work/client --admin off"
rule certificates_reject_zeros 1 "16 MiB" "$server --tls /dev/zero"
rule certificates_do_not_wait_for_a_writer 1 "no PEM key" "$server --tls fifo"
rule certificates_reject_a_directory 1 "Is a directory" "$server --tls directory"
for file in /dev/zero fifo directory; do
    rule "access_file_rejects $file" 2 "must be a regular file" "tidelock get / --access $file"
done

rule shell_rejects_zeros 2 "NUL byte" "tidelock shell </dev/zero"
rule shell_rejects_an_endless_line 2 "longer than" "tr '\\0' a </dev/zero | tidelock shell"
rule shell_rejects_an_endless_statement 2 "longer than" \
    "(echo 'lua x = [['; yes \$(printf %0100000d 0)) | tidelock shell"
rule shell_rejects_a_directory 1 "Is a directory" "tidelock shell <directory"

rule a_value_is_limited 1 "too_large" "yes | tidelock set /a -"
rule a_recipe_is_limited 1 "too_large" "tidelock recipe put /dev/zero name"
rule call_parameters_are_limited 1 "too_large" "yes | tidelock call lock.acquire -"
rule a_transaction_is_limited 1 "too_large" "yes 'get /a' | tidelock txn -"
rule a_transaction_is_not_cut_at_a_nul 2 "NUL byte" "printf 'get /a\\n\\0get /b' | tidelock txn -"
rule a_backup_is_checked_at_its_first_line 1 "not a Tidelock backup" "tidelock backup verify /dev/zero"
rule a_restore_checks_the_first_line 1 "not a Tidelock backup" "yes | tidelockd restore --from - --id 1 --data restored"

echo "1..$count"
[ "$failed" -eq 0 ]
