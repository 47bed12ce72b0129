#!/bin/sh
# The console's tests that need no browser.
exec "$(dirname "$0")/../../console/install.sh" build node test/run.mjs
