name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  # A rehearsal. It builds and checks everything, keeps the results as artifacts, and publishes
  # nothing, even if it is started on a tag.
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - name: Check that the tag is the workspace's version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Check that the changelog has this version
        run: scripts/notes.sh

  checks:
    needs: version
    uses: ./.github/workflows/ci.yml

  all:
    name: Every check, and the web build
    needs: version
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          # Each stored file is compared with its first version in the history.
          fetch-depth: 0
      - uses: dtolnay/rust-toolchain@1.100.1
        with:
          components: clippy, rustfmt
          targets: x86_64-pc-windows-msvc, aarch64-apple-darwin, wasm32-unknown-unknown
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/run all
      # The last stage has tested these very files in a browser.
      - uses: actions/upload-pages-artifact@v5
        with:
          path: web/dist
          # The default is one day, after which a failed deployment would need this whole job again.
          retention-days: 14

  archive:
    name: Archive on ${{ matrix.os }}
    needs: version
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, macos-26-intel, windows-latest]
        include:
          # Debian 12, because a build on a newer system can need a newer glibc.
          - os: ubuntu-latest
            container: rust:1.100.1-bookworm
    env:
      # The requirement that docs/install.md states.
      GLIBC_MAX: "2.34"
      # Otherwise the binary needs the Visual C++ runtime to be installed.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    steps:
      - uses: actions/checkout@v7
      - uses: dtolnay/rust-toolchain@1.100.1
      - run: scripts/archive.sh
      - uses: actions/upload-artifact@v7
        with:
          name: archive-${{ matrix.os }}
          path: target/archive/*
          if-no-files-found: error

  publish:
    needs: [checks, all, archive]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          pattern: archive-*
          merge-multiple: true
          path: dist
      - name: Verify the checksums
        working-directory: dist
        run: sha256sum --check ./*.sha256
      - name: Write this version's upgrade notes
        run: |
          scripts/notes.sh "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_SHA/" >notes.md
          cat notes.md >>"$GITHUB_STEP_SUMMARY"
      - name: Create the release
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes-file notes.md

  # The page is built and tested on Linux alone, so it does not wait for the other systems.
  pages:
    needs: all
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
