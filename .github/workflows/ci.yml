# Runs .ci/run on each change and .ci/run -all each night, runs the tests on Windows and macOS, and publishes the
# playground for a browser tab from main.
# In the settings of the repository, choose "GitHub Actions" as the source of Pages.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # As root in Debian, .ci/run installs the other programs that it needs.
    container:
      image: golang:1.27-trixie
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the last release is compared with this commit
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: bash .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: bash .ci/run -all

  # Real machines show what Wine cannot. Each job installs kv as the README does, and takes a student's first steps.
  windows:
    runs-on: windows-2025
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - shell: powershell # the one that comes with Windows
        run: |
          go install ./cmd/kv
          $env:Path += ";$(go env GOPATH)\bin"
          go test -tags desks -count 1 -v ./cmd/internal/desks -kv (Get-Command kv).Source
      - if: ${{ !cancelled() }}
        run: go test -tags slow ./...

  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: |
          CGO_ENABLED=0 go install ./cmd/kv
          PATH="$PATH:$(go env GOPATH)/bin"
          go test -tags desks -count 1 -v ./cmd/internal/desks -kv "$(command -v kv)"
      - if: ${{ !cancelled() }}
        run: go test -tags slow ./...

  # The site depends only on its own tests and those of the lessons, so that a new advisory, for example, cannot stop it.
  site:
    if: github.ref == 'refs/heads/main' && github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: golang:1.27-trixie
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: go test -tags slow ./repl/lessons
      - run: bash .ci/run site-test
      - uses: actions/upload-pages-artifact@v4
        with:
          path: dist/site

  publish:
    needs: site
    runs-on: ubuntu-24.04
    concurrency: pages
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
