name: CI

# Add no schedule here: after 60 idle days, GitHub would disable the whole workflow, also for pushes.
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make test lint RETRY=

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180 # without caches, it first installs and compiles everything
    container:
      image: golang:1.26-bookworm
      # Tests create network namespaces and mount disks. They also kill processes, whose children need an init to reap them.
      options: --privileged --init --shm-size 1g
    env:
      GOTOOLCHAIN: auto
      HOLDFAST_REDIS_CASES: /tmp/redis-cases.json
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --system --add safe.directory '*' # the checkout belongs to the runner's user
      - name: Fetch the Redis compatibility cases
        env:
          COMMIT: 79bd7e8739d90f23abccd382c2b344168866202e
          SHA256: 757e7046f08f1eb78c38dfb9504e040f8a0821ac0caff023071269d9154acce1
        run: |
          curl -fsS --retry 3 -o "$HOLDFAST_REDIS_CASES" "https://raw.githubusercontent.com/tair-opensource/resp-compatibility/$COMMIT/cts.json"
          echo "$SHA256  $HOLDFAST_REDIS_CASES" | sha256sum --check
      - run: .ci/run

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # go.mod names the oldest Go that works, which has known vulnerabilities
          check-latest: true
      - run: make vuln
