# Runs the scripts in .ci as parallel jobs. docs/testing.md describes the checks.
name: checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Each change gets the steps of .ci/run. The nightly run adds those of .ci/release, and every part of .ci/long.
  plan:
    runs-on: ubuntu-24.04
    outputs:
      checks: ${{ steps.list.outputs.checks }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        env:
          IS_FULL: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
        shell: bash
        run: |
          checks=$({
            printf 'run %s\n' 'quickstart quick' ci 'newest lint'
            if $IS_FULL; then printf 'release %s\n' simulations asan tsan faults upgrade packages; fi
            if $IS_FULL; then .ci/long --parts | sed 's/^/long /'; fi
          } | jq --raw-input . | jq --slurp --compact-output .)
          echo "checks=$checks" >>"$GITHUB_OUTPUT"

  check:
    name: .ci/${{ matrix.check }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ startsWith(matrix.check, 'run') && 90 || 360 }}
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.plan.outputs.checks) }}
    container:
      image: debian:13
      # The tests of faults mount file systems and make network namespaces.
      options: --privileged --init --volume /dev:/dev
    env:
      XDG_CACHE_HOME: /cache
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends bzip2 ca-certificates curl git zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The checks of changed files and the upgrades need the history.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install GCC 16 and CMake 4.4
        run: |
          src/cmake/install_toolchain.sh /opt/toolchain
          echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - uses: actions/setup-node@v6
        with:
          node-version-file: tests/clients/npm/package.json
      - uses: actions/cache@v6
        with:
          path: |
            /cache/ccache
            /cache/raftkit/clang-tidy
            /cache/raftkit/go
          key: ${{ matrix.check }}-${{ github.sha }}
          restore-keys: ${{ matrix.check }}-
      - name: Check
        env:
          CCACHE_DIR: /cache/ccache
          CCACHE_MAXSIZE: 500M
        run: .ci/${{ matrix.check }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs of ${{ matrix.check }}
          path: |
            build/*/results
            build/*/tests/**/*.log
            build/long/*.log
          retention-days: 14
