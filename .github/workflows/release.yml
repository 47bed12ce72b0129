# See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ["v*-*"] # vVERSION-REVISION

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - run: make dist CAIRN_REVISION="${GITHUB_REF_NAME##*-}"
      - name: Check that the tag names this version
        run: ls "build/dist/cairn_${GITHUB_REF_NAME#v}_amd64.deb"
      - run: make test-full PART=dist CAIRN_DIST_CHECKOUT="$PWD"
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: build/dist

  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Attach the packages and the image to a draft release
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes ./*
        env:
          GH_TOKEN: ${{ github.token }}
