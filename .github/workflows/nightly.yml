# Runs all tiers of the tests, every scenario on a real node, and the upgrade from each release.
name: nightly

on:
  schedule:
  - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  real-node:
    strategy:
      fail-fast: false
      matrix:
        target: [test-all, test-kubernetes, e2e, upgrade FROM=2c2692a, upgrade FROM=2c53765c, upgrade FROM=81d183f5, upgrade FROM=3468b493, upgrade FROM=7c464ec2, upgrade FROM=3f2164ad]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
    - uses: actions/checkout@v6
      with:
        # An upgrade builds an earlier commit.
        fetch-depth: 0
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - name: make ${{ matrix.target }}, as root
      run: sudo --preserve-env env "PATH=$PATH" make ${{ matrix.target }}
    - name: Keep the report
      if: always()
      uses: actions/upload-artifact@v7
      with:
        name: report-${{ strategy.job-index }}
        path: target/tmp/*.md
