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
      - name: make serve
        run: |
          setsid sudo --user=reader make serve >/tmp/serve.log 2>&1 &
          until grep -q 'serves S3 on' /tmp/serve.log; do
            kill -0 $! || { cat /tmp/serve.log; exit 1; }
            sleep 5
          done
          kill -TERM -$!
      - name: make test
        run: sudo --user=reader env CAIRN_FIRST_SEED=$((0x$(printf %.12s "$GITHUB_SHA"))) make test
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-debian-${{ matrix.debian }}
          path: build/test-logs
