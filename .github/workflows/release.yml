name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: write

jobs:
  dist:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      # The build needs Debian, and creates namespaces and mounts. The container has no git.
      - name: make dist
        run: >-
          docker run --rm --privileged --volume "$PWD:/source" --workdir /source
          --env SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)" debian:13
          sh -c 'apt-get update && apt-get install -y --no-install-recommends make && make dist'

      - name: Attach the files to the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then
              gh release upload "$GITHUB_REF_NAME" --clobber build/dist/*
          else
              gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes build/dist/*
          fi
