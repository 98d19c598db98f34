#!/bin/sh
# Makes Debian packages of this tree.
#
#   deploy/deb.sh [--build FOLDER] [PACKAGES]
#
# PACKAGES is the folder that gets them, build/packages if not given. FOLDER is a finished release build; without it
# everything is built anew. Missing tools are installed. DEBFULLNAME and DEBEMAIL say whose packages they are.
set -eu
cd "$(dirname "$0")/.."

MILLRACE_BUILD=
if [ "${1:-}" = --build ]; then
    MILLRACE_BUILD=$(cd "$2" && pwd)
    shift 2
    if grep -qx 'MILLRACE_QUICK_BUILD:BOOL=ON' "$MILLRACE_BUILD/CMakeCache.txt"; then
        echo "deb.sh: warning: $MILLRACE_BUILD was built by ./start: it has no debug information, and parts of it" \
            "are lightly optimised. Leave out --build." >&2
    fi
fi
export MILLRACE_BUILD
packages=${1:-build/packages}
mkdir -p "$packages"
packages=$(cd "$packages" && pwd)
version=$(sed -n 's/^#define MILLRACE_VERSION "\(.*\)"/\1/p' common/base/version.h)
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH

deploy/packages.sh deb
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/millrace-$version
mkdir "$tree"
tar -c --exclude=./build --exclude=./.git --exclude=./.local --exclude=node_modules . | tar -x -C "$tree"
maintainer="${DEBFULLNAME:-Millrace developers} <${DEBEMAIL:-packages@millrace.invalid}>"
mkdir "$tree/debian"
for file in deploy/debian/*; do
    sed "s/@MAINTAINER@/$maintainer/; s/@YEAR@/$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y)/" "$file" \
        >"$tree/debian/${file##*/}"
done
chmod +x "$tree/debian/rules"
cat >"$tree/debian/changelog" <<END
millrace ($version) unstable; urgency=medium

  * The history is in the repository.

 -- $maintainer  $(date -R -u -d "@$SOURCE_DATE_EPOCH")
END
(cd "$tree" && dpkg-buildpackage --build=binary --no-sign)
mv "$work"/*.deb "$packages/"
echo "packages: $(cd "$packages" && echo *.deb)"
