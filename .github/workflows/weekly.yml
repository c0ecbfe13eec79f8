name: Weekly

# These checks take too long for every change. A release doesn't wait for them.
on:
  schedule:
    - cron: "29 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci: # new vulnerabilities appear without a commit
    uses: ./.github/workflows/ci.yml

  make:
    strategy:
      fail-fast: false
      matrix:
        target:
          - mutants
          - fuzz
          - crashpoints
          - differential
          - test-routers
          - django-model SEED=${{ github.run_number }}0000
          - simulate FOR=45m SEED=${{ github.run_number }}000000
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 1g # as in ci.yml
    env:
      GOTOOLCHAIN: auto
      HOLDFAST_TOOLS: required
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # crashpoints builds the previous release
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --system --add safe.directory '*' # the checkout belongs to the runner's user
      - run: scripts/ci-packages && scripts/ci-packages go
      - run: make ${{ matrix.target }}
      - if: failure() && matrix.target == 'fuzz'
        uses: actions/upload-artifact@v6
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz/"
