# Runs the main tests for every change, except those on a real node, which needs root.
name: test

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
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-go@v5
      with:
        go-version: "1.27"
        cache: false
    - name: Keep the programs of the control planes
      uses: actions/cache@v4
      with:
        path: ~/.cache/multigres-testbed
        key: testbed-${{ hashFiles('tests/testbed/gomod/**') }}
    - name: Lists of packages, by which promtool is found
      run: sudo apt-get update --quiet
    - run: make test
