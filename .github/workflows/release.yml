# A tag such as v1.2.3 builds the packages, tries the .NET tool on each system, and drafts a release.
# Publishing that release pushes its image to ghcr.io.
name: release
on:
  push:
    tags: ['v[0-9]*']
  release:
    types: [published]
jobs:
  packages:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that the tag is the program's version
        run: grep -F "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Run the unit tests
        run: ./test Unit
      - name: Build the packages
        run: ./dev publish linux-x64 linux-arm64 win-x64 win-arm64 osx-x64 osx-arm64
      - name: Try the image
        run: |
          docker build -t millrace -f deploy/Dockerfile bin
          docker run --rm millrace version
          docker run --rm --entrypoint pg_dump millrace --version | grep -F ') 18.'
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: |
            bin/*.tar.gz
            bin/*.deb
            bin/*.nupkg
            bin/*.cdx.json
            bin/SHA256SUMS
  smoke-test:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-24.04, ubuntu-24.04-arm, windows-2025, windows-11-arm, macos-15, macos-15-intel]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 20
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          sparse-checkout: deploy
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: bin
      - name: Install the tool and use a server
        shell: bash
        run: deploy/smoke-test bin
  release:
    needs: smoke-test
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: bin
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' bin/*
  image:
    if: github.event_name == 'release'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Download the release's packages
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release download "$GITHUB_REF_NAME" --pattern '*.deb' --dir bin
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Push the image
        run: >-
          docker buildx build --platform linux/amd64,linux/arm64 --push
          -t "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}" -f deploy/Dockerfile bin
