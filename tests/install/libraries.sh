#!/bin/sh
# Builds with conda-forge's newest compiler, CMake and libraries, runs the tests that depend most on them, and sends a
# first message through the installed programs. As on most distributions, all libraries are shared ones.
#
#   tests/install/libraries.sh
#
# The packages stay in build/libraries: remove it to get newer ones. Needs Debian's libraft-dev, libcsv-dev and
# libcmocka-dev.
set -eu
cd "$(dirname "$0")/../.."
work=$(pwd)/build/libraries
platform=linux-$(uname -m | sed 's/x86_//')
tests="test_protobuf_schemas test_protobuf_values test_protobuf_agreement test_schema_codec test_schema_filter
    test_schema_process test_schema_registry test_schema_search test_schema_table test_tls test_tls_sessions
    test_tls_stores test_principal_rules test_runtime_secure test_runtime_download test_store_s3 test_json_text
    test_crash"

# The compiler has its own C library, and sees none of the system's headers.
deploy/conda_forge.sh "$work/compiler" "gxx_impl_$platform" "sysroot_$platform=2.34"
# By itself, because libcurl's package may ask for an earlier one.
deploy/conda_forge.sh "$work/openssl" openssl
deploy/conda_forge.sh "$work/others" libprotobuf libcurl re2 expat zlib lz4-c zstd snappy isa-l libuv libmicrohttpd \
    gnutls rapidjson cmake
mkdir -p "$work/debian/include" "$work/debian/lib"
for name in raft cmocka csv; do
    cp -p "/usr/include/$name.h" "$work/debian/include"
    cp -a "/usr/lib/$(uname -m)-linux-gnu/lib$name".so* "$work/debian/lib"
done
cp -p "$(/usr/bin/gcc -print-file-name=include/backtrace.h)" "$work/debian/include"
cp -p "$(/usr/bin/gcc -print-file-name=libbacktrace.a)" "$work/debian/lib"

# The build type None does not optimise, which is quickest.
cmake=$work/others/bin/cmake
compiler=$work/compiler/bin/$(uname -m)-conda-linux-gnu
CC=$compiler-gcc CXX=$compiler-g++ "$cmake" -G Ninja -B "$work/out" -DCMAKE_BUILD_TYPE=None -DMILLRACE_QUICK_BUILD=ON \
    -DMILLRACE_TESTS=ON -DMILLRACE_WERROR=OFF -DCMAKE_PREFIX_PATH="$work/openssl;$work/others;$work/debian"
# shellcheck disable=SC2086
ninja -C "$work/out" -j "$(nproc)" millrace millrace-controller millrace-node pages $tests

data=$(mktemp -d)
millrace=$data/installed/bin/millrace
trap '[ ! -d "$data/cluster" ] || "$millrace" dev down --dir "$data/cluster"; rm -rf "$data"' EXIT
trap 'exit 1' INT TERM
"$cmake" --install "$work/out" --prefix "$data/installed" >/dev/null

# traced COMMAND...: the dynamic linker records which files it loads.
traced() { LD_DEBUG=libs LD_DEBUG_OUTPUT=$data/loaded "$@"; }

# in_use PREFIX PACKAGE HEADER LIBRARY: no other copy of the header was compiled, and none of the library was loaded.
in_use() {
    soname=$(objdump -p "$work/$1/lib/$4.so" | awk '$1 == "SONAME" { print $2 }')
    found=$(cd "$work/out" && { ninja -t deps; grep -h 'calling init' "$data"/loaded.*; } |
        grep -oE "(\.\.)?/.*/($3|$soname)\$" | sort -u | xargs -d '\n' realpath -s | uniq | xargs -d '\n')
    [ "$found" = "$work/$1/include/$3 $work/$1/lib/$soname" ] || { echo "FAIL: $2 is: $found"; exit 1; }
    echo "in use: $(basename "$work/$1/conda-meta/$2"-[0-9]*.json .json)"
}

for test in $tests; do
    traced "$work/out/bin/$test"
done

PYTHONPATH=tests/conformance python3 -B -c 'import ports, subprocess, sys
subprocess.run([*sys.argv[1:], "--port", str(ports.cluster_port())], check=True)' \
    "$millrace" dev up --nodes 1 --dir "$data/cluster"
MILLRACE_BOOTSTRAP=$(sed -n 's/^bootstrap=//p' "$data/cluster/profile")
export MILLRACE_BOOTSTRAP
"$millrace" topic create hello --partitions 1
for codec in none gzip snappy lz4 zstd; do
    echo "$codec" | "$millrace" produce hello --compression "$codec"
done
test "$(traced "$millrace" consume hello --from beginning --exit | xargs)" = "none gzip snappy lz4 zstd"

in_use others libprotobuf google/protobuf/descriptor.h libprotobuf
in_use others re2 re2/re2.h libre2
in_use others libcurl curl/curl.h libcurl
in_use others expat expat.h libexpat
in_use openssl openssl openssl/ssl.h libssl
