# Builds the files of a release for a tag such as v1.2.3, and keeps them with the run. It publishes nothing.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      options: --privileged --init # for the images' root file systems, and for qemu
    steps:
      - name: Install git, and the updates of the libraries that are bundled
        run: |
          apt-get update -q
          apt-get upgrade -y -q
          apt-get install -y -q --no-install-recommends ca-certificates git python3-venv
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: deploy/toolchain.sh /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - name: The tag is the version in common/base/version.h
        run: grep -xF "#define MILLRACE_VERSION \"${GITHUB_REF_NAME#v}\"" common/base/version.h
      - run: deploy/release.sh build/files
      - uses: actions/upload-artifact@v7
        with:
          name: millrace-${{ github.ref_name }}
          path: build/files
          if-no-files-found: error
