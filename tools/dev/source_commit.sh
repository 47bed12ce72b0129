#!/bin/sh
# Prints the first 12 digits of the commit that this tree comes from, or nothing if that is unknown. Uncommitted changes do not show.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck disable=SC2016  # `git archive` replaces this (.gitattributes)
archived='$Format:%H$'

# A container may have no git, and of the repository only the files that .dockerignore lets through.
read_head() {
    ref=$(sed -n 's/^ref: //p' .git/HEAD)
    cat ".git/${ref:-HEAD}" || awk -v ref="$ref" '$2 == ref { print $1 }' .git/packed-refs
}

# With --git-dir, git does not answer for another repository that this tree was unpacked in.
find_commit() {
    git --git-dir=.git rev-parse --verify HEAD || read_head || echo "$archived"
}

find_commit 2>/dev/null | sed -n 's/^\([0-9a-f]\{12\}\)[0-9a-f]*$/\1/p'
