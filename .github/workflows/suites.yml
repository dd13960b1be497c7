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
      image: node:24-bookworm
      # Suites create namespaces, control groups and loop devices, and wait for orphaned processes to be reaped.
      options: --privileged --init --cgroupns=host --volume /dev:/dev
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # Suites build earlier releases from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/go/go.mod
          cache-dependency-path: tests/go/go.sum
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The image has Python, but not these parts of it.
      - run: apt-get update && apt-get install --yes python3-venv python3-pip
      - run: ${{ inputs.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ inputs.name }}
          path: tmp/full/*.log
