name: Release

on:
  push:
    tags: ["v[0-9]*"] # not client/v*, which only marks the Go client's module

permissions:
  contents: read

concurrency: release

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  # The build runs the scripts of dependencies, so it can't get a token that publishes.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the version comes from the history
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # go.mod names the oldest Go that works, which has known vulnerabilities
          check-latest: true
          cache: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          package-manager-cache: false
      - run: make release TAG="$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: dist
          if-no-files-found: error

  # npm and PyPI trust this file's name and this job's environment, so neither can be renamed without telling them.
  publish:
    needs: [ci, build]
    runs-on: ubuntu-24.04 # npm's trusted publishing rejects self-hosted runners
    timeout-minutes: 180 # npm can take 90 minutes to scan the binaries
    environment: release
    permissions:
      contents: write
      packages: write
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: make publish TAG="$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
