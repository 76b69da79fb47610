name: CI

on:
  push:
    branches: [main]
    tags: ["v?[0-9]*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3.1-bookworm
      options: --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - run: .ci/run

  ubuntu:
    name: The README's two commands on Ubuntu
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3.1-noble
      options: --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: ./run </dev/null
      - run: Tests/run

  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    container: swift:6.3.1-bookworm
    timeout-minutes: 60
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ./release
      - run: apt-get update && apt-get install -y --no-install-recommends gh
      - run: |
          gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --generate-notes
          gh release upload "$GITHUB_REF_NAME" --clobber .build/dist/*
        env:
          GH_TOKEN: ${{ github.token }}
