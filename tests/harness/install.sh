#!/bin/sh
# Installs requirements.txt from PyPI into build/pytest, unless it is there. Needs the package python3-venv.
set -eu
cd "$(dirname "$0")/../.."
wanted=tests/harness/requirements.txt
exec 9<"$wanted"
flock 9 # suites start at the same time
! cmp -s "$wanted" build/pytest/requirements.txt || exit 0
echo "packages: installing $(xargs <"$wanted")"
python3 -m venv --clear build/pytest
build/pytest/bin/pip install -q --disable-pip-version-check -r "$wanted"
cp "$wanted" build/pytest/requirements.txt
