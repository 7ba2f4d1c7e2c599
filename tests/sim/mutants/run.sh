#!/bin/sh
# Plants the bugs of this folder one after another in a copy of the tree, and prints how
# many seeds the simulator takes to catch each, and by which rule. The cheap checks come first: the
# unit test that the patch names ("Else: t_x"), a tenth of the seeds, the scenarios, the exhaustive
# search (tests/unit/paxos/t_exhaust.c), and the other seeds.
# A patch with the line "With: --mirrors" runs its seeds with that flag.
#
#   sh tests/sim/mutants/run.sh             all of them
#   sh tests/sim/mutants/run.sh 07 21       these
#   MUTANT_SHARE=3/6 sh ...                 every sixth, from the third on
#   MUTANT_SEEDS=N                          give up on a mutant after N seeds (4000)
#
# Exits with 1 when a patch does not apply any more, or a mutant survives.
set -eu
cd "$(dirname "$0")/../../.."
seeds=${MUTANT_SEEDS:-4000}
few=$((seeds / 10 + 1))
share=${MUTANT_SHARE:-1/1}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM

copy_tree() {
    rm -rf "$work/tree"
    mkdir "$work/tree"
    cp -rp CMakeLists.txt core lua recipes cli tests examples "$work/tree"
    sed -i 's/-Werror//' "$work/tree/CMakeLists.txt" # a planted bug may leave things unused
}
copy_tree
build() {
    cmake --build "$work/build" --target tidelock-sim -j "$(nproc)" >"$work/build.log" 2>&1
}
cmake -S "$work/tree" -B "$work/build" >/dev/null
build || { cat "$work/build.log"; exit 1; }

# FIRST COUNT: the simulator over so many seeds; true when it notices something.
variant=
caught_by_seeds() {
    [ "$2" -gt 0 ] && ! "$work/build/bin/tidelock-sim" ${variant:+"$variant"} --first "$1" --seeds "$2" \
        --jobs "$(nproc)" >"$work/run.log" 2>&1
}

# A seed that breaks a rule of itself would catch every bug that is planted.
if caught_by_seeds 1 "$seeds"; then
    cat "$work/run.log"
    echo "the tree breaks a rule with no bug planted"
    exit 1
fi

# What was said: the CHECK that failed, the rule that broke, or the fact that a test missed.
rule_of() {
    sed -n -e 's/.*broken invariant: \(.*\) (this is a bug.*/CHECK(\1)/p' \
        -e 's/^BROKEN at [^:]*: //p' -e 's/^# BROKEN: \(.*\), after.*/\1/p' \
        -e 's/^# [^ ]*tests\/unit\/[^ ]*: \(.*\)/\1/p' "$work/run.log" | head -1 | cut -c1-75
}

# The number of the seed is how many it took, for they begin at 1.
seed_of() {
    sed -n 's/^replay: tidelock-sim --seed \([0-9]*\).*/\1/p' "$work/run.log" | head -1
}

scenario_of() {
    sed -n 's/^replay: .*--scenario \([^ ]*\)$/\1/p' "$work/run.log" | head -1
}

test_of() {
    sed -n 's/^Else: \(t_[a-z_]*\)$/\1/p' "$1"
}
caught_by_test() {
    [ -n "$1" ] || return 1
    cmake --build "$work/build" --target "$1" -j "$(nproc)" >"$work/build.log" 2>&1 &&
        ! "$work/build/tests/$1" >"$work/run.log" 2>&1
}

survivors=0
say() {
    printf '%-38s %6s  %s\n' "$1" "$2" "$3"
}
judge() {
    name=$(basename "$1" .patch)
    variant=$(sed -n 's/^With: \(--[a-z]*\)$/\1/p' "$1")
    if ! patch -p1 -s -f -d "$work/tree" <"$1" >"$work/patch.log" 2>&1; then
        say "$name" "-" "THE PATCH DOES NOT APPLY ANY MORE"
        survivors=$((survivors + 1))
        copy_tree
        return
    fi
    if ! build; then
        say "$name" "-" "DOES NOT COMPILE ($(grep -m1 error: "$work/build.log" | cut -c1-60))"
        survivors=$((survivors + 1))
    elif caught_by_test "$(test_of "$1")"; then
        say "$name" "-" "$(test_of "$1"): $(rule_of)"
    elif caught_by_seeds 1 "$few"; then
        say "$name" "$(seed_of)" "$(rule_of)"
    elif ! "$work/build/bin/tidelock-sim" --scenario all --seeds 3 >"$work/run.log" 2>&1; then
        say "$name" "-" "$(scenario_of): $(rule_of)"
    elif caught_by_test t_exhaust; then
        say "$name" "-" "t_exhaust: $(rule_of)"
    elif caught_by_seeds $((few + 1)) $((seeds - few)); then
        say "$name" "$(seed_of)" "$(rule_of)"
    else
        say "$name" "$seeds" "SURVIVES"
        survivors=$((survivors + 1))
    fi
    patch -p1 -s -f -R -d "$work/tree" <"$1" >/dev/null
}

say "planted bug" "seeds" "caught by"
at=0
for patch in tests/sim/mutants/*.patch; do
    number=$(basename "$patch" | cut -d- -f1)
    at=$((at + 1))
    if [ $# -gt 0 ]; then
        case " $* " in *" $number "*) ;; *) continue ;; esac
    elif [ $((at % ${share#*/})) -ne $((${share%/*} % ${share#*/})) ]; then
        continue
    fi
    judge "$patch"
done
[ "$survivors" = 0 ] || { echo "$survivors not caught"; exit 1; }
