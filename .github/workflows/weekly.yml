# Runs every suite once a week, in parts of about equal duration.
name: Weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6]
    uses: ./.github/workflows/suites.yml
    with:
      command: npm run test:full -- --part=${{ matrix.part }}/6
      name: part-${{ matrix.part }}
