#!/bin/sh
# Scripts that were written for earlier releases call tools/dev/build.sh by this path.
exec "$(dirname "$0")/dev/build.sh" "$@"
