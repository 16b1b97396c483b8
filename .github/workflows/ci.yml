name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '23 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  # With the event, so that a push does not cancel a scheduled run.
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The names come from .ci/stages.mjs: the default and subject stages for a change, and otherwise the nightly ones.
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.names.outputs.stages }}
      privileged: ${{ steps.names.outputs.privileged }}
    steps:
      - uses: actions/checkout@v7
      - id: names
        run: |
          case $GITHUB_EVENT_NAME in
            pull_request | push) names=$(node .ci/plan.mjs names default subjects) ;;
            *) names=$(node .ci/plan.mjs names nightly) ;;
          esac
          echo "stages=$(jq --raw-input --compact-output 'split(" ")' <<<"$names")" >>"$GITHUB_OUTPUT"
          names=$(node .ci/plan.mjs names privileged)
          echo "privileged=$(jq --raw-input --compact-output 'split(" ")' <<<"$names")" >>"$GITHUB_OUTPUT"

  gate:
    needs: plan
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The stages install Debian's packages. Without an init process, a killed child of a test would stay a zombie.
    container:
      image: node:26-bookworm
      options: --init --shm-size=2g
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # `npm start` reads the history, and tests check out the previous release
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}

  # These create namespaces, mounts and cgroups, and boot systemd. So they never run the code of a pull request.
  privileged:
    needs: plan
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # --privileged gives all capabilities, lifts seccomp and AppArmor, and mounts /sys and the cgroups writable:
    # https://docs.docker.com/reference/cli/docker/container/run/#privileged
    container:
      image: node:26-bookworm
      options: --init --privileged
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.privileged) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}

  quick:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          check-latest: true # the runner's own Node 26 may be older than `engines` allows
      - run: npm ci
      - run: npm start
      - run: npm test
      - if: runner.os == 'Windows'
        run: npm run test:windows
