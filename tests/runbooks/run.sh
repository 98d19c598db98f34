#!/bin/sh
# Follows the pages of docs/runbooks on generated clusters; see README.md. The options are pytest's.
#
#   tests/runbooks/run.sh BUILD [-k NAME] [OPTION...]
set -eu
build=$(cd "${1:?a build folder}" && pwd)
shift
cd "$(dirname "$0")/../.."
PYTHONPATH=tests/conformance python3 -B -c 'import clients; clients.venv_python()' # the tests have no route out
exec tests/install/on_machines.sh "$build" tests/runbooks "$@"
