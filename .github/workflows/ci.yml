# This workflow has been checked with actionlint, but has never run on GitHub.
# It leaves out the tests that need root on Debian, which .ci/run adds on such a machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  make:
    name: make ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - targets: lint build docs
            packages: shellcheck pyflakes3 mkdocs mkdocs-material
          - targets: test demo
            packages: libsqlite3-0 sqlite3
          - targets: deb rpm
            packages: rpm
          - targets: deb rpm RUNTIME=linux-arm64
            packages: rpm crossbuild-essential-arm64
    env:
      DOTNET_CLI_TELEMETRY_OPTOUT: 1
    steps:
      - uses: actions/checkout@v5
        with:
          # The version and 'make lint' need the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: sudo apt-get update -q && sudo apt-get install -y -q ${{ matrix.packages }}
      - run: make ${{ matrix.targets }}
      - if: failure() && matrix.targets == 'test demo'
        uses: actions/upload-artifact@v4
        with:
          name: test-logs
          path: out/test
