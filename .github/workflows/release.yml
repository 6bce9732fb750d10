# A tag such as v1.2.3 builds the packages and the image. The packages go to a draft release, and the image to ghcr.io.
name: release
on:
  push:
    tags: ['v[0-9]*']
permissions:
  contents: write
  packages: write
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag is the program's version
        run: grep -F "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - name: Build the packages
        run: ./dev publish linux-x64 linux-arm64
      - name: Try the image
        run: |
          docker build -t millrace -f deploy/Dockerfile bin
          docker run --rm millrace version
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Push the image
        run: >-
          docker buildx build --platform linux/amd64,linux/arm64 --push
          -t "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}" -f deploy/Dockerfile bin
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: >-
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.'
          bin/*.tar.gz bin/*.deb bin/*.nupkg bin/*.cdx.json bin/SHA256SUMS
