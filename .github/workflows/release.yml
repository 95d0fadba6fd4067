# Builds the package, the tarball, the wheel and the image for both architectures. A tag such as v1.2.3 also gets a draft
# release with these files. The logic is in packaging/release.sh, which Tests/Packaging runs.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    name: Build for ${{ matrix.architecture }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    container:
      # The files run on the distribution that built them and on later ones, so this is the oldest supported one.
      image: swift:6.3-bookworm
      # buildah mounts file systems.
      options: --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install the tools
        run: |
          scripts/setup.sh --release
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Build the program
        run: make release
      - name: Run the demo
        run: .build/release/apus demo --stop
      - name: Build the files
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
        run: packaging/release.sh .build/release/apus files "$TAG"
      - uses: actions/upload-artifact@v5
        with:
          name: apus-${{ matrix.architecture }}
          path: files
          if-no-files-found: error

  draft:
    name: Draft the release
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          path: files
          merge-multiple: true
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: >
          gh release create "$GITHUB_REF_NAME" files/* --draft --verify-tag
          --notes "CHANGELOG.md says what has changed, and docs/start/installing.md how to install these files."
