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
