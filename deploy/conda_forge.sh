#!/bin/sh
# Installs programs that Debian lacks from conda-forge into FOLDER/bin, unless exactly these are there.
#
#   deploy/conda_forge.sh FOLDER PACKAGE[=VERSION]...
#
# It uses micromamba if there is one, and otherwise rattler, the conda project's installer, which pip fetches.
set -eu
[ $# -ge 2 ] || { echo "usage: deploy/conda_forge.sh FOLDER PACKAGE..." >&2; exit 2; }
folder=$(realpath -m "$1")
shift
mkdir -p "${folder%/*}"
exec 9>"$folder.lock"
flock 9
[ "$(cat "$folder/.installed" 2>/dev/null)" != "$*" ] || exit 0

echo "packages: installing $* from conda-forge"
[ ! -d "$folder/conda-meta" ] || rm -rf "$folder"
if command -v micromamba >/dev/null 2>&1; then
    micromamba create -q -y -p "$folder" --override-channels -c conda-forge "$@"
else
    installer=$(mktemp -d "$folder.XXXXXX")
    trap 'rm -rf "$installer"' EXIT
    python3 -m venv "$installer"
    "$installer/bin/pip" install -q --disable-pip-version-check py-rattler==0.30.2
    "$installer/bin/python" - "$folder" "$@" <<'END'
import asyncio
import sys

import rattler


async def install(folder, *packages):
    records = await rattler.solve(["conda-forge"], packages, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, folder, show_progress=False)

asyncio.run(install(*sys.argv[1:]))
END
fi
echo "$*" >"$folder/.installed"
