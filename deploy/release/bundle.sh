#!/bin/sh
# Copies the programs of a build, made on Debian, with every library but glibc: the contents of the archive and the
# wheel. Prints the oldest version of glibc that they run with, and fails if that is newer than GLIBC.
#
#   deploy/release/bundle.sh BUILD FOLDER [GLIBC]
#
# FOLDER gets bin, lib/millrace and the licences in share/doc/millrace. See docs/decisions/0084-the-archive.md.
set -eu
[ $# -ge 2 ] || { echo "usage: deploy/release/bundle.sh BUILD FOLDER [GLIBC]" >&2; exit 2; }
build=$(realpath "$1")
folder=$(realpath -m "$2")
cd "$(dirname "$0")/../.."
export LC_ALL=C

fail() { echo "bundle.sh: $1" >&2; exit 1; }

limit=${3:-}
glibc=2
deploy/packages.sh bundle >&2
# Debian's builds of these two need a newer glibc than all other files.
replacements=build/bundled
deploy/conda_forge.sh $replacements libexpat=2 libgcc=16 >&2
system=/usr/lib/$(uname -m)-linux-gnu
documents=$folder/share/doc/millrace
licences=$documents/licences
mkdir -p "$folder/bin" "$folder/lib/millrace/ossl-modules" "$licences"
cp LICENSE NOTICE "$documents"
cp controller/console/web/NOTICES "$licences/web-console"
cp -RL /usr/share/common-licenses "$licences"
cat >"$licences/README" <<END
Each line below names a library, its licence file in this folder, and where its source code is. The full texts that
those files refer to are in common-licenses. The shared libraries are in lib/millrace. They are unchanged apart from
their search paths and symbol tables, and you may replace them with your own builds.

END

# credit FILE [SOURCE]: adds the licence of the Debian package that has this file.
credit() {
    # Some packages list their files below /lib instead of /usr/lib.
    package=$({ dpkg-query -S "$1" || dpkg-query -S "${1#/usr}"; } 2>/dev/null) || fail "no package has $1"
    package=${package%%: *}
    cp "/usr/share/doc/${package%:*}/copyright" "$licences/${package%:*}"
    source=$(dpkg-query -W -f 'https://snapshot.debian.org/package/${source:Package}/${source:Version}/' "$package")
    printf '%-24s %-22s %s\n' "${1##*/}" "${package%:*}" "${2:-$source}" >>"$licences/README"
}

# add FILE PLACE SEARCH-PATH: copies a program or a library, then the libraries that it needs.
add() {
    headers=$(objdump -p "$1")
    glibc=$(echo "$headers GLIBC_$glibc" | sed 's/GLIBC_ABI_DT_RELR/GLIBC_2.36/' | grep -oP 'GLIBC_\K2[0-9.]*' |
        sort -V | tail -n 1)
    dpkg --compare-versions "$glibc" le "${limit:-$glibc}" || fail "$1 needs glibc $glibc, but must run with $limit"
    install "$1" "$folder/$2"
    case $2 in
    bin/millrace-*) strip --strip-debug "$folder/$2" ;; # a crash report takes function names from the symbol table
    *) strip "$folder/$2" ;;
    esac
    # Unlike RUNPATH, RPATH takes precedence over the user's LD_LIBRARY_PATH.
    patchelf --force-rpath --set-rpath "\$ORIGIN$3" "$folder/$2"
    for needed in $(patchelf --print-needed "$1"); do
        add_library "$needed"
    done
}

add_library() {
    case $1 in
    ld-linux* | libc.so.* | libdl.so.* | libm.so.* | libpthread.so.* | libresolv.so.* | librt.so.*) return ;;
    esac
    [ ! -f "$folder/lib/millrace/$1" ] || return 0
    if [ -f "$replacements/lib/$1" ]; then
        record=$(grep -lF "\"lib/$1\"" $replacements/conda-meta/*.json)
        credit "$system/$1" "the recipe in conda-forge's $(basename "$record" .json)"
        add "$replacements/lib/$1" "lib/millrace/$1" ''
    else
        credit "$system/$1"
        add "$system/$1" "lib/millrace/$1" ''
    fi
}

for program in millrace millrace-controller millrace-node; do
    add "$build/bin/$program" "bin/$program" /../lib/millrace
done
# These are loaded at run time.
add_library libcurl.so.4
add_library libexpat.so.1
credit "$system/ossl-modules/legacy.so"
add "$system/ossl-modules/legacy.so" lib/millrace/ossl-modules/legacy.so /..
# These are compiled into the programs.
for file in "$system/libprotobuf.a" "$system/libraft.a" "$system/libre2.a" "$system/libsnappy.a" \
    "$(/usr/bin/gcc -print-file-name=libbacktrace.a)" /usr/include/rapidjson/rapidjson.h; do
    credit "$file"
done
gcc_release=$(gcc -dumpfullversion)
credit "$system/libstdc++.so.6" "https://ftp.gnu.org/gnu/gcc/gcc-$gcc_release/"
outdated=$(apt-get --simulate upgrade | while read -r action package _; do
    if [ "$action" = Inst ] && [ -f "$licences/$package" ]; then printf ' %s' "$package"; fi
done)
[ -z "$outdated" ] || echo "bundle.sh: warning: apt has updates, perhaps security fixes, for the bundled$outdated" >&2
echo "$glibc"
