#!/bin/sh
# Tests the web console in Chromium against real clusters. See README.md for the options.
#
#   tests/console/run.sh [TEXT...] [OPTION...]
set -eu
cd "$(dirname "$0")/../.."
exec tests/harness/pytest.sh tests/console/test_console.py --texts "$@"
