# Runs the main tests for every change.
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
    - uses: actions/checkout@v6
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - name: Keep the programs of the control planes
      uses: actions/cache@v5
      with:
        path: ~/.cache/multigres-testbed
        key: testbed-${{ hashFiles('tests/testbed/gomod/**') }}
    - name: make test, as root
      run: sudo --preserve-env env "PATH=$PATH" make real-nodes test
    - name: Let the cache read what root has built
      run: sudo chown --recursive "$USER" ~/.cache/multigres-testbed
