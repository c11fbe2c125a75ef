# SPDX-License-Identifier: BSD-3-Clause
# Runs the parts of .ci/run side by side on GitHub Actions. If they pass for a tag, it publishes packages and images.
# actionlint accepts this file; it has not run on a host yet.
name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  check:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [lint, quick, rest]
    container: &debian
      image: debian:12
      # The tests make network namespaces, load BPF programs and mount file systems. --init reaps their daemons.
      options: --privileged --init
    steps:
      - &prepare
        name: Install git and make
        # git refuses a folder of another user.
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make
          chown root "$GITHUB_WORKSPACE"
      - &checkout
        uses: actions/checkout@v7.0.1
        with:
          fetch-depth: 0 # the version counts the commits, and lint and some tests read earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3.2.1
        with:
          init-shell: none
      - name: Install GCC 16 and Node.js 26
        run: |
          scripts/toolchain /opt/toolchain
          echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: .ci/run ${{ matrix.part }}
      - name: Keep the logs of a failed run
        if: failure()
        uses: actions/upload-artifact@v7.0.2
        with:
          name: logs-${{ matrix.part }}
          path: /tmp/blindrelay-tests-*
          if-no-files-found: ignore

  build:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container: *debian
    steps:
      - *prepare
      - *checkout
      - name: Compare the tag with the version
        run: |
          version=$(scripts/version)
          [ "$GITHUB_REF_NAME" = "v${version%+*}" ] || { echo "This commit is version ${version%+*}. Tag it as v${version%+*}." && exit 1; }
      - run: make deb CC=clang-22
      - run: make bundle container image
      - name: Collect the downloads
        # The packages for both Debians have the same file names.
        run: |
          mkdir build/release
          tar -cf build/release/blindrelay-debian12.tar -C build packages
          tar -cf build/release/blindrelay-debian13.tar -C build/debian13 packages
          cp build/bundle/* build/blindrelay-container.tar build/image/blindrelay.{img.gz,iso} build/release
          cd build/release
          sha256sum -- * >../SHA256SUMS
          mv ../SHA256SUMS .
      - uses: actions/upload-artifact@v7.0.2
        with:
          name: release
          path: build/release
          compression-level: 0
          if-no-files-found: error

  # Only this job may write to the repository, and it runs none of the repository's code.
  publish:
    needs: [check, build]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8.0.2
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "$NOTES" ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          NOTES: >-
            CHANGELOG.md lists the changes. The appliance's image has no key, so it takes no updates.
            To get them, build your own as docs/operators/appliance.md describes.
