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
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The stages install Debian's packages. Without an init process, a killed child of a test would stay a zombie.
    container:
      image: node:20-bookworm
      options: --init --shm-size=2g
    strategy:
      fail-fast: false
      matrix:
        # The stages of `.ci/run all`.
        stage:
          - check
          - package
          - quick
          - slow
          - browser
          - integration
          - cluster
          - programs
          - oldest
          - hosts
          - tools
          - windows
          - site
          - benchmarks
          - kafka
          - databases
          - previous
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # `npm start` reads the history, and tests check out the previous release
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}

  quick:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
        node: [20, 26]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci
      - run: npm start
      - run: npm test
      - if: runner.os == 'Windows'
        run: npm run test:windows
