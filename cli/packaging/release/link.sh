#!/bin/sh
# Links the self-contained programs. The release is made with this script.
#   sh link.sh OBJECTS OUTPUT [LINKER OPTION...]
# OBJECTS is the directory of tidelockd.o, tidelock.o and static_runtime.o. The libraries come from
# Debian's -dev packages. To use your own build of one, add -L DIR. CC names a cross compiler.
# OUTPUT/PROGRAM.inputs lists the files that were linked.
set -eu
objects=${1:?usage: $0 OBJECTS OUTPUT [LINKER OPTION...]}
output=${2:?usage: $0 OBJECTS OUTPUT [LINKER OPTION...]}
shift 2
mkdir -p "$output"

# Debian 13 has renamed two libraries.
either() { # NAME NAME OPTION...
    first=$1 second=$2
    shift 2
    case $("${CC:-cc}" "$@" -print-file-name="lib$first.a") in
    /*) echo "-l$first" ;;
    *) echo "-l$second" ;;
    esac
}
common="$(either msgpackc msgpack-c "$@") -llua5.4 -lssl -lcrypto -lgsasl -lidn -lntlm -lgssglue -lz -lzstd -lm"
server="-lrocksdb -lsnappy -lbz2 -llz4 $(either uv_a uv "$@") -lstdc++"
client="-ledit -ltinfo -lbsd -lmd"

link() { # PROGRAM LIBRARIES OPTION...
    program=$1 libraries=$2
    shift 2
    # The linker warns of each function that could load a module. static_runtime.c prevents that.
    # shellcheck disable=SC2086  # a list of libraries
    "${CC:-cc}" -static-pie -o "$output/$program" "$@" "$objects/$program.o" "$objects/static_runtime.o" $libraries \
        -Wl,--wrap=dlopen,--wrap=dlsym,--wrap=dlerror,--wrap=__libc_dlopen_mode,--wrap=getaddrinfo \
        -Wl,--gc-sections,--strip-debug,-z,relro,-z,now,--trace >"$output/$program.inputs" 2>"$output/$program.log" || {
        cat "$output/$program.log" >&2
        exit 1
    }
}
link tidelockd "$server $common" "$@"
link tidelock "$client $common" "$@"
