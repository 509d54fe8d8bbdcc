# Builds the release files and keeps them as artifacts of the run. It publishes nothing.
name: Release files

on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26, cache: npm }
      # The Java kit also needs Maven 3.10 on the runner.
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - uses: actions/setup-dotnet@v6
        with: { dotnet-version: 8.0.x }
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm ci
      # Naming a package makes a missing toolchain an error.
      - run: npm run release -- npm archive python java go dotnet
      - uses: actions/upload-artifact@v7
        with:
          name: polymq
          path: release/
          if-no-files-found: error

  start:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-latest, platform: linux-x64 }
          - { os: ubuntu-24.04-arm, platform: linux-arm64 }
          - { os: macos-latest, platform: darwin-arm64 }
          - { os: windows-latest, platform: win32-x64 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v7
        with: { name: polymq }
      - name: Start a broker from the archive
        run: |
          file=$(ls polymq-*-${{ matrix.platform }}.*)
          case $file in *.zip) unzip -q "$file" ;; *) tar xzf "$file" ;; esac
          "$(ls polymq-*/bin/polymq*)" exec -- git --version
