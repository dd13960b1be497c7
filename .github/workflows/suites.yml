# Runs suites for the other workflows. They need root, and Debian's packages.
name: Suites

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      name:
        description: Tells the logs of one job from those of the others.
        type: string
        required: true

permissions:
  contents: read

jobs:
  suites:
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      # Suites create namespaces, control groups and loop devices, and wait for orphaned processes to be reaped.
      options: --privileged --init --cgroupns=host --volume /dev:/dev
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # Suites build earlier releases from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-go@v7
        with:
          go-version-file: tests/go/go.mod
          cache-dependency-path: tests/go/go.sum
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      # setup-python's builds are for the runner's Ubuntu, not for this image.
      - run: micromamba create --yes --prefix /opt/python --channel conda-forge python=3.15 pip
      - run: ln -s /opt/python/bin/python3 /usr/local/bin/python3
      - run: ${{ inputs.command }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.name }}
          path: tmp/full/*.log
