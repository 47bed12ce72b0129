#!/usr/bin/env bash
# Simulates packing and garbage collection under load, and the rebuild of a lost node in clusters of the given sizes.
#
#     tests/sim/run_upkeep.sh NODES...
set -euo pipefail
cd "$(dirname "$0")/../.."
build/release/tests/sim_upkeep_load
build/release/tests/sim_rebuild_scale "$@"
