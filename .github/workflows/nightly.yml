name: Nightly

on:
  schedule:
    - cron: '23 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      legs: ${{ steps.list.outputs.legs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - name: List the legs
        id: list
        shell: bash
        run: |
          legs=$(tests/run --nightly-legs | jq --raw-input --null-input --compact-output '[inputs]')
          echo "legs=$legs" >>"$GITHUB_OUTPUT"

  test:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        leg: ${{ fromJSON(needs.list.outputs.legs) }}
    uses: ./.github/workflows/leg.yml
    with:
      leg: ${{ matrix.leg }}
      minutes: 180
