#!/bin/bash
# Run a command on this checkout in a Debian 12 container that has the packages of [build] and of SECTION in tools/dev/packages.txt.
#
#   tools/dev/container.sh SECTION COMMAND...
#
# The command runs as the caller, who therefore owns what it writes. Its build/release is build/container/release outside, because a
# program that links Debian's libraries must not replace the one that runs here.
# CAIRN_ENGINE chooses podman or docker. CAIRN_BASE_IMAGE replaces debian:12, for example by one that trusts a company's CA.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
section=${1:?SECTION}
shift
base=${CAIRN_BASE_IMAGE:-debian:12}
image=localhost/cairn-build:$section-$(id -u)

fail() {
    echo "cairn: $*" >&2
    exit 1
}

# Sets the array `engine`. An engine that works without sudo is preferred; Docker's usually needs it.
choose_engine() {
    local name installed=() complaint
    for name in ${CAIRN_ENGINE:-podman docker}; do
        if command -v "$name" >/dev/null; then installed+=("$name"); fi
    done
    [ ${#installed[@]} -gt 0 ] ||
        fail "install ${CAIRN_ENGINE:-podman or docker}, because on this system Cairn is built in a Debian 12 container."
    for name in "${installed[@]}"; do
        engine=("$name")
        if complaint=$("$name" info 2>&1 >/dev/null); then return; fi
    done
    if [ "$(id -u)" -ne 0 ] && command -v sudo >/dev/null; then
        for name in "${installed[@]}"; do
            echo "cairn: $name does not work for this user, so trying it with sudo" >&2
            engine=(sudo "$name")
            if complaint=$(sudo "$name" info 2>&1 >/dev/null); then return; fi
        done
    fi
    fail "$name is installed, but '${engine[*]} info' fails: $complaint"
}

# Sets `user_id` and `group_id` to those that are the caller's inside the container, and `options` to what that takes.
choose_user() {
    user_id=$(id -u) group_id=$(id -g) options=()
    if [ "$("${engine[@]}" info --format '{{.Host.Security.Rootless}}' 2>/dev/null)" = true ]; then
        options=(--userns=keep-id)
    elif [[ $("${engine[@]}" info --format '{{.SecurityOptions}}' 2>/dev/null) == *rootless* ]]; then
        user_id=0 group_id=0 # rootless Docker maps its root to the caller, and cannot do otherwise
    fi
}

update_image() {
    local recipe
    recipe=$({ echo "$base $user_id $group_id" && cat tools/dev/{Containerfile,install.sh,packages.txt}; } | sha256sum | cut -c1-16)
    if [ "$("${engine[@]}" image inspect --format '{{index .Config.Labels "cairn.recipe"}}' "$image" 2>/dev/null)" = "$recipe" ]; then
        return
    fi
    echo "cairn: making the image $image from $base with ${engine[*]}; no package is installed on this system" >&2
    "${engine[@]}" build --tag "$image" --file tools/dev/Containerfile --build-arg "BASE=$base" --build-arg "SECTION=$section" \
        --build-arg "USER_ID=$user_id" --build-arg "GROUP_ID=$group_id" --build-arg "RECIPE=$recipe" tools/dev >&2 ||
        fail "the image could not be made. If $base cannot be pulled here, name another Debian 12 image in CAIRN_BASE_IMAGE."
}

choose_engine
choose_user
update_image

mkdir -p build/release build/python build/container/{release,python,home} # the engine would create them for root
options+=(--volume "$PWD:/cairn" --volume "$PWD/build/container/release:/cairn/build/release")
options+=(--volume "$PWD/build/container/python:/cairn/build/python")
if [ -f .git ]; then # a worktree, whose repository is elsewhere
    repository=$(realpath "$(git rev-parse --git-common-dir)")
    options+=(--volume "$repository:$repository:ro")
fi
for name in CAIRN_FIRST_SEED CAIRN_REVISION CAIRN_WERROR SOURCE_DATE_EPOCH; do
    if [ -n "${!name+set}" ]; then options+=(--env "$name=${!name}"); fi
done
if [ -t 0 ] && [ -t 1 ]; then options+=(--interactive --tty); fi
options+=(--security-opt label=disable) # SELinux would otherwise require relabelling the checkout
options+=(--pids-limit -1 --shm-size 2g) # the defaults are meant for one service, not for a test run
# tini passes Ctrl-C on, and reaps orphans. Not every podman has a program for --init.
exec "${engine[@]}" run --rm "${options[@]}" --user "$user_id:$group_id" --workdir /cairn --env HOME=/cairn/build/container/home \
    --env LANG=C.UTF-8 "$image" tini -g -- "$@"
