# Runs what the workflow CI shortens or leaves out, with fresh seeds: every night, and for the tag of a release.
name: Long
on:
  schedule:
    - cron: "17 2 * * *"
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:12
      options: --privileged --init --shm-size=2g # some tests mount file systems and create namespaces
    steps:
      - name: Install git
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends ca-certificates curl git python3-venv
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - run: deploy/toolchain.sh /opt/toolchain tests && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: ./check long
        env:
          CHECK_EXCUSED: kubernetes # needs control groups of version 1: run it elsewhere before a release
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: |
            build/check/**/*.log
            build/fuzz/artifacts
            build/fuzz/run/*.log
            build/logs
