#!/bin/sh
# Runs the request fuzzer. Inputs that fail are written to the corpus directory's parent.
#   sh tests/fuzz/requests/run.sh BUILD CORPUS SECONDS [LIBFUZZER_OPTION...]
set -eu
[ $# -ge 3 ] || {
    echo "usage: $0 BUILD CORPUS SECONDS [LIBFUZZER_OPTION...]" >&2
    exit 2
}
build=$1 corpus=$2 seconds=$3
shift 3
mkdir -p "$corpus"

# Full allocation stacks and the entropic schedule each cost about a quarter of the time.
# Replaying an input without this script shows the full stacks.
export ASAN_OPTIONS=malloc_context_size=3:allow_addr2line=1 UBSAN_OPTIONS=print_stacktrace=1
exec "$build/bin/tidelock-fuzz-requests" -entropic=0 -max_len=2048 -reload=0 -print_funcs=0 \
    -timeout=120 -report_slow_units=60 -print_final_stats=1 -max_total_time="$seconds" \
    -artifact_prefix="$(dirname "$corpus")/" "$@" "$corpus"
