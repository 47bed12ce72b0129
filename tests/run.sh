#!/bin/bash
# Installs what the test runner needs, and starts it. See tests/run.sh --help, and docs/internals/testing.md.
set -u
cd "$(dirname "$0")/.." || exit 1
if ! tools/dev/install.sh build test || ! tools/dev/python -c ''; then
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
fi
exec setpriv --pdeathsig TERM tools/dev/python -m tests.runner "$@"
