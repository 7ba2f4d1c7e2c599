#!/bin/sh
# Builds the server with link-time and profile-guided optimization, as DIR/optimized/tidelockd.o.
# A build with TIDELOCK_PGO=ON runs this script, and links its tidelockd from that object.
#   sh cli/packaging/release/optimize.sh DIR      needs GCC, Ninja and Python; reads CC and CFLAGS
set -eu
source=$(cd "$(dirname "$0")/../../.." && pwd)
mkdir -p "${1:?usage: $0 DIR}"
cd "$1"

# Debian's hardening is always on, so that tests and benchmarks run the code that is released.
hardening="-fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"
# Code that the training never ran is optimized as usual, and not for size. Of the code that ran,
# only the blocks that make up the last 0.1 % of the work count as cold.
use="-fprofile-use -fprofile-partial-training --param=hot-bb-count-ws-permille=999"
# A request passes through hundreds of small functions, and the default limits leave most of them as calls.
inline="--param=max-inline-insns-auto=400 --param=max-inline-insns-single=800 --param=inline-unit-growth=200"
inline="$inline --param=large-function-growth=1000 --param=large-function-insns=20000 --param=large-stack-frame=16384"
# Threads still run while a server writes its profile, and the server omits some of the layers' files.
tolerance="-fprofile-correction -Wno-missing-profile"

build() { # DIRECTORY TARGET FLAGS OPTION
    cmake -G Ninja -S "$source" -B "$1" -DTIDELOCK_TESTS=OFF -DCMAKE_BUILD_TYPE=Release \
        -DCMAKE_C_COMPILER_LAUNCHER= -DCMAKE_C_FLAGS="${CFLAGS:-} $hardening $3" "$4" >/dev/null
    cmake --build "$1" --target "$2" >"$1/build.log" || {
        cat "$1/build.log" >&2
        exit 1
    }
}

echo "building the instrumented server"
build instrumented tidelockd "-fprofile-generate -fprofile-update=atomic -gtoggle" -DTIDELOCK_LTO=OFF

echo "training"
find instrumented -name '*.gcda' -delete
env -u TIDELOCK_TEST_SECURE TIDELOCK_BUILD="$PWD/instrumented" python3 -B "$source/tests/bench/training.py"

# GCC reads each profile from beside its object. Ninja would not notice a new profile.
echo "building the optimized server"
rm -rf optimized
mkdir optimized
(cd instrumented && find . -name '*.gcda' -exec cp --parents -t ../optimized {} +)
[ -d optimized/CMakeFiles/tl_server.dir ] || {
    echo "optimize.sh: the servers wrote no profile: unset GCOV_PREFIX" >&2
    exit 1
}
build optimized server-object "$use $inline $tolerance -fno-plt" -DTIDELOCK_LTO=ON
