#!/bin/sh
# Runs pytest with the harness, and installs it first if necessary. Ends with `N passed, N failed, N skipped`.
#
#   tests/harness/pytest.sh FILE|FOLDER... [OPTION...]
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
"$root/tests/harness/install.sh"
export PYTHONDONTWRITEBYTECODE=1
exec "$root/build/pytest/bin/python" -m pytest -c "$root/tests/pytest.ini" "$@"
