#!/bin/sh
# Makes the archive for other distributions, on Debian 12, and prints its path.
#
#   deploy/release/archive.sh                 builds the programs, and puts the archive into build/
#   deploy/release/archive.sh BUILD FOLDER    takes those of a finished build
#
# It needs no root once `deploy/packages.sh bundle` has installed the packages.
# The archive runs wherever it is unpacked. Only its systemd units expect it in /usr/local.
set -eu
root=$(realpath "$(dirname "$0")/../..")
if [ $# = 0 ]; then
    cd "$root"
    deploy/packages.sh bundle >&2
    cmake --preset release -B build/amd64 >/dev/null
    ninja -C build/amd64 -j "$(nproc)" millrace millrace-controller millrace-node pages >&2
    set -- build/amd64 build
fi
[ $# = 2 ] || { echo "usage: deploy/release/archive.sh [BUILD FOLDER]" >&2; exit 2; }
build=$(realpath "$1")
folder=$(realpath -m "$2")
cd "$root"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

version=$("$build/bin/millrace" --version)
name=millrace-${version##* }
DESTDIR=$work cmake --install "$build" --prefix /usr/local >/dev/null
mv "$work/usr/local" "$work/$name"
deploy/release/bundle.sh "$build" "$work/$name" 2.34 >/dev/null # the glibc of Red Hat 9
cp -R README.md CHANGELOG.md SECURITY.md docs "$work/$name/share/doc/millrace"

archive=$name-linux-$(uname -m).tar.gz
tar -c -z -f "$work/$archive" -C "$work" --sort=name --owner=0 --group=0 --mode=u+w,go=rX \
    --mtime="@${SOURCE_DATE_EPOCH:-$(date +%s)}" "$name"
mkdir -p "$folder"
mv "$work/$archive" "$folder"
echo "$folder/$archive"
