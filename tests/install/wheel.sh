#!/bin/sh
# Makes the Python wheel from a build, installs it into an empty environment, and runs test_clusters.py there: one test
# after the other, then eight at a time.
#
#   tests/install/wheel.sh BUILD
set -eu
cd "$(dirname "$0")/../.."
build=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

python3 -B deploy/python/wheel.py "$build" "$work"
python3 -m venv "$work/venv"
"$work/venv/bin/pip" install -q --disable-pip-version-check "$work"/*.whl auditwheel pytest pytest-xdist
# The tag is true.
"$work/venv/bin/auditwheel" show "$work"/*.whl
cp tests/install/test_clusters.py "$work"
cd "$work"
venv/bin/pytest -q -p no:cacheprovider --durations 3 test_clusters.py
venv/bin/pytest -q -p no:cacheprovider -n 8 test_clusters.py
