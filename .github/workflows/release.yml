name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          check-latest: true # the runner's own Node 26 may be older than `engines` allows
      - uses: actions/setup-go@v7
        with:
          go-version: '1.27'
          check-latest: true # the binaries contain Go's TLS, so they need its latest fixes
          cache: false
      - run: npm ci
      - run: npm run release -- --tag "$GITHUB_REF_NAME"
      # Before the tests, which install packages without a lock file.
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release
          if-no-files-found: error
      - run: npm run test:project -- release

  # A job of its own, so that no code of a dependency runs with the permission to write.
  attach:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      # The release exists already if its tag was created on GitHub. `upload` refuses to replace a file.
      - run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then
            gh release upload "$GITHUB_REF_NAME" ./*.tgz SHA256SUMS
          else
            gh release create "$GITHUB_REF_NAME" ./*.tgz SHA256SUMS --verify-tag --notes 'See CHANGELOG.md.'
          fi
