name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # The system tests are missing, because they need root on a Debian host. .ci/run includes them.
  test:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        target: [lint, test, test-long, race]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # weirtest builds the previous release from the history
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make ${{ matrix.target }}
