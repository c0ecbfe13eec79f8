name: Flaky tests

on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  repeat:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable # what a newcomer installs; the other workflows use the oldest supported release
          check-latest: true
      - run: make flaky ROUNDS=6
      - name: Repeat the cheap tests that run in fake time
        if: ${{ !cancelled() }}
        run: make flaky-fake-time
