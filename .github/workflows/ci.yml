# See docs/internals/releasing.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      options: --privileged --init --volume /tmp # nested containers cannot keep their layers on an overlay
    steps:
      - name: Install what the actions and make need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates git make zstd
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2 # some tests use programs from conda-forge
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/cairn
            ~/.cache/ccache
          key: build-${{ github.sha }}
          restore-keys: build-
      - run: make ci
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: |
            build/test-logs
            build/test-results

  readme:
    name: The README's commands on Debian ${{ matrix.debian }}, as an ordinary user
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: debian:${{ matrix.debian }}
      options: --privileged --init # the default seccomp profile would hide io_uring, which libuv uses on Debian 13
    steps:
      - name: Install what the README asks for, and add a user with sudo
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make sudo
          useradd --create-home reader
          echo 'reader ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/reader
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: chown --recursive reader .
      - run: sudo --user=reader .ci/readme
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-debian-${{ matrix.debian }}
          path: build/test-logs

  ubuntu:
    name: The README's commands on Ubuntu, with ${{ matrix.engine }}
    strategy:
      fail-fast: false
      matrix:
        engine: [docker, podman]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      CAIRN_ENGINE: ${{ matrix.engine }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/readme
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-ubuntu-${{ matrix.engine }}
          path: build/test-logs

  fedora:
    name: The README's commands on Fedora, with rootless podman
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: fedora:latest
      options: --privileged --init --volume /home # nested containers cannot keep their layers on an overlay
    steps:
      - name: Install what the README asks for, and add a user with sudo
        run: |
          dnf install -y git make podman sudo util-linux
          dnf reinstall -y shadow-utils # the image lacks the capabilities of newuidmap
          useradd --create-home reader
          echo 'reader ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/reader
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: chown --recursive reader .
      - run: sudo --user=reader .ci/readme
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-fedora
          path: build/test-logs
