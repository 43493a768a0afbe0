# Publishes the site with the manual, the API reference and the playground.
# Before the first run, choose "GitHub Actions" as the source of Pages in the repository's settings.
name: Site

on:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages

jobs:
  build:
    runs-on: ubuntu-26.04
    container: debian:12
    steps:
      - name: Install what the actions need
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git

      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - name: Install micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - name: Install GCC, CMake and Node.js
        run: tests/build/toolchain >>"$GITHUB_PATH"

      - name: Build the site
        run: tests/docs/site/run

      - uses: actions/upload-pages-artifact@v5
        with:
          path: .build/site/html

  publish:
    needs: build
    runs-on: ubuntu-26.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
