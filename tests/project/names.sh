#!/bin/sh
# Names are unique: no struct, enum or union tag has two meanings in the programs' sources, and no
# external function or variable is defined twice.
cd "$(dirname "$0")/../.." || exit 1
build=${TIDELOCK_BUILD:-$PWD/build}
. tests/lib/tap.sh

tags=$(find core cli lua -name '*.[ch]' -exec grep -HoE '^(struct|enum|union) [a-z_0-9]+ \{' {} + |
    sed 's/:\(struct\|enum\|union\) \([a-z_0-9]*\) {/ \2/' | sort -k 2 |
    awk '$2 == tag { print tag ": " file " and " $1 } { tag = $2; file = $1 }')
finds_nothing "no tag is defined twice" "$tags"

# libtidelock.a is skipped, because it contains the other libraries' objects.
symbols=$(for library in "$build"/libtl_*.a; do nm -g --defined-only "$library" 2>/dev/null; done |
    awk 'NF == 3 { print $3 }' | sort | uniq -d)
finds_nothing "no symbol is defined twice" "$symbols"
finish
