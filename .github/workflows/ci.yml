# Runs .ci/run on each change, and publishes the playground for a browser tab from main.
# In the settings of the repository, choose "GitHub Actions" as the source of Pages.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # As root in Debian, .ci/run installs what it needs.
    container:
      image: golang:1.26-trixie
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the releases are compared with this commit
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: bash .ci/run
      - run: make site
      - uses: actions/upload-pages-artifact@v4
        with:
          path: dist/site

  publish:
    if: github.ref == 'refs/heads/main'
    needs: check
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
