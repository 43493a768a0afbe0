name: Nightly

on:
  schedule:
    - cron: '23 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-26.04
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - name: List the jobs
        id: list
        shell: bash
        run: |
          jobs=$(tests/run --nightly-legs | jq --raw-input --null-input --compact-output '[inputs]')
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  test:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    uses: ./.github/workflows/job.yml
    with:
      job: ${{ matrix.job }}
      minutes: 180
