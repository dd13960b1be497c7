# Publishes a release when its tag is pushed. docs/internals/publishing.md says what to set up first.
name: Publish

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

# Two releases at once could move `latest` backwards.
concurrency: publish

env:
  OCI_REGISTRY: ghcr.io
  NPM_PACKAGE: ${{ vars.NPM_PACKAGE }}
  NPM_CLIENT_PACKAGE: ${{ vars.NPM_CLIENT_PACKAGE }}

jobs:
  check:
    uses: ./.github/workflows/suites.yml
    with:
      command: npm run test:release
      name: release

  build:
    runs-on: ubuntu-24.04
    # The image takes its C library from the system that builds it.
    container: node:26-bookworm
    timeout-minutes: 45
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v6
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install --yes patchelf rpm qemu-user-static
      - run: node tools/publish/pages.js
      - run: npm run release
        env:
          DEBFULLNAME: ${{ github.repository_owner }}
          DEBEMAIL: ${{ vars.DEBEMAIL || format('{0}@users.noreply.github.com', github.repository_owner) }}
      - run: npm run docs
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}/
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: dist/release/
          if-no-files-found: error
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist/site/
          retention-days: 30

  # This job holds the credentials, so it installs no dependencies. The runner has Docker, skopeo and Helm.
  publish:
    needs: [check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
    outputs:
      latest: ${{ steps.publish.outputs.latest }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: echo "NPM_REGISTRY=$(npm config get registry)" >>"$GITHUB_ENV"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          registry-url: ${{ env.NPM_REGISTRY }}
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist/release/
      - run: docker login "$OCI_REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GITHUB_TOKEN"
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - id: publish
        run: npm run release:publish
        env:
          GITHUB_TOKEN: ${{ github.token }}
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
          NPM_CONFIG_PROVENANCE: "true"

  site:
    needs: publish
    if: needs.publish.outputs.latest == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
