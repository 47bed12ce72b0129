#!/bin/sh
# Scripts that were written for earlier releases call tools/dev/install.sh by this path.
exec "$(dirname "$0")/dev/install.sh" "$@"
