#!/bin/sh
# Runs pytest with the harness, and installs it first if necessary. Ends with `N passed, N failed, N skipped`.
#
#   tests/harness/pytest.sh FILE|FOLDER... [OPTION...]
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
"$root/tests/harness/install.sh"
# By default a sanitizer exits with 1, which some steps allow.
export ASAN_OPTIONS="exitcode=66:${ASAN_OPTIONS:-}" UBSAN_OPTIONS="exitcode=66:${UBSAN_OPTIONS:-}"
export PYTHONDONTWRITEBYTECODE=1
exec "$root/build/pytest/bin/python" -m pytest -c "$root/tests/pytest.ini" "$@"
