#!/bin/sh
# Runs recipe.py. Installs Prometheus from conda-forge; on_machines.sh says what else it needs.
#
#   tests/install/recipe.sh BUILD [TEST...]
set -eu
build=$(cd "${1:?a build folder}" && pwd)
shift
cd "$(dirname "$0")/../.."
deploy/conda_forge.sh build/prometheus prometheus
exec tests/install/on_machines.sh "$build" tests/install/recipe.py --step "$@"
