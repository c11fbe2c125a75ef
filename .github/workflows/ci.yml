# SPDX-License-Identifier: BSD-3-Clause
# Runs the parts of .ci/run side by side on GitHub Actions. actionlint accepts this file; it has not run on a host yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [lint, quick, rest]
    container:
      image: debian:12
      # The tests make network namespaces, load BPF programs and mount file systems. --init reaps their daemons.
      options: --privileged --init
    steps:
      - name: Install git and make
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # lint and the compatibility tests read earlier releases
          persist-credentials: false
      - run: .ci/run ${{ matrix.part }}
      - name: Keep the logs of a failed run
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.part }}
          path: /tmp/blindrelay-tests-*
          if-no-files-found: ignore
