# See docs/internals/releasing.md.
name: Full tests

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        group: [clients, console, core, deploy, dist, ecosystem, features, fuzz, kubernetes,
                monitoring, planted, recovery, sanitizers, scale, servers, services, soak, velero]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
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
      - uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cache/cairn
            ~/.cache/ccache
          key: build-${{ github.sha }}
          restore-keys: build-
      - run: CAIRN_FIRST_SEED=$(date -u +%Y%m%d)000000000 make test-full PART=${{ matrix.group }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs-${{ matrix.group }}
          path: |
            build/test-logs
            build/test-results

  explore:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:12
    steps:
      - name: Install what the actions and make need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: CAIRN_FIRST_SEED=$(date -u +%Y%m%d)500000000 make explore MINUTES=300
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-explore
          path: build/explore
