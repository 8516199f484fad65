name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # earlier releases are built from the history
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x # go.mod names the oldest patch that works
          check-latest: true
      - uses: mamba-org/setup-micromamba@v2
      # As root, it installs Debian's packages and makes network namespaces.
      - run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true .ci/run --all

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest -tags cuda ./...

  desktop:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: go test ./internal/system/disk ./internal/data/spool ./internal/device/cpu/kernel
      - if: runner.os == 'macOS'
        run: go test ./internal/network/bus
      - run: python -m pip install ./python -r python/tests/requirements.txt
      - run: dploda demo --page off
      - run: python -m unittest discover -b -s python/tests # among them, a run that is stopped and resumed
