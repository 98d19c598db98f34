#!/bin/sh
# Makes the archive for other distributions from a finished build, made on Debian 12, and prints its path.
#
#   deploy/release/archive.sh BUILD FOLDER
#
# It runs wherever it is unpacked. Only its systemd units expect it in /usr/local.
set -eu
[ $# = 2 ] || { echo "usage: deploy/release/archive.sh BUILD FOLDER" >&2; exit 2; }
build=$(realpath "$1")
folder=$(realpath -m "$2")
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

version=$("$build/bin/millrace" --version)
name=millrace-${version##* }
DESTDIR=$work cmake --install "$build" --prefix /usr/local >/dev/null
mv "$work/usr/local" "$work/$name"
deploy/release/bundle.sh "$build" "$work/$name" 2.34 >/dev/null # the glibc of Red Hat 9
cp -R README.md docs "$work/$name/share/doc/millrace"

archive=$name-linux-$(uname -m).tar.gz
tar -c -z -f "$work/$archive" -C "$work" --sort=name --owner=0 --group=0 --mode=u+w,go=rX \
    --mtime="@${SOURCE_DATE_EPOCH:-$(date +%s)}" "$name"
mkdir -p "$folder"
mv "$work/$archive" "$folder"
echo "$folder/$archive"
