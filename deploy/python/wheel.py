#!/usr/bin/env python3
"""Makes the Python wheel, which carries the programs of a release build and the libraries that they need.

    deploy/python/wheel.py BUILD FOLDER

They are bundled as for the archive, by deploy/release/bundle.sh, which installs its tools.
"""
import base64
import hashlib
import os
import pathlib
import stat
import subprocess
import sys
import tempfile
import time
import zipfile

HERE = os.path.dirname(os.path.abspath(__file__))
BUNDLE = os.path.join(os.path.dirname(HERE), "release", "bundle.sh")
METADATA = """Metadata-Version: 2.1
Name: millrace
Version: {version}
Summary: Real clusters that speak the Kafka protocol, for the tests of applications
License: Apache-2.0
Requires-Python: >=3.14
Classifier: Framework :: Pytest
Classifier: Operating System :: POSIX :: Linux
Classifier: Typing :: Typed
Description-Content-Type: text/markdown

{readme}"""


def output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class Wheel:
    """A zip file with a list of all that is in it."""

    def __init__(self, path: str, info: str) -> None:
        self.zip = zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED)
        self.info = info
        self.record = ""
        self.time = time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())))[:6]

    def add(self, name: str, data: bytes, mode: int = 0o644) -> None:
        entry = zipfile.ZipInfo(name, self.time)
        entry.external_attr = (stat.S_IFREG | mode) << 16
        entry.compress_type = zipfile.ZIP_DEFLATED
        self.zip.writestr(entry, data)
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        self.record += f"{name},sha256={digest},{len(data)}\n"

    def close(self) -> None:
        name = f"{self.info}/RECORD"
        self.zip.writestr(name, f"{self.record}{name},,\n")
        self.zip.close()


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def main() -> int:
    build, folder = sys.argv[1:]
    version = output(os.path.join(build, "bin", "millrace"), "--version").split()[-1]
    with tempfile.TemporaryDirectory() as work:
        glibc = output(BUNDLE, build, work).strip()
        tag = f"py3-none-manylinux_{glibc.replace('.', '_')}_{os.uname().machine}"
        info = f"millrace-{version}.dist-info"
        os.makedirs(folder, exist_ok=True)
        path = os.path.join(folder, f"millrace-{version}-{tag}.whl")
        wheel = Wheel(path, info)
        for name in sorted(os.listdir(os.path.join(HERE, "millrace"))):
            if name.endswith((".py", ".typed")):
                wheel.add(f"millrace/{name}", read(os.path.join(HERE, "millrace", name)))
        for file in sorted(pathlib.Path(work).rglob("*")):
            if file.is_file():
                name = f"millrace/{file.relative_to(work)}".replace("millrace/share/doc/millrace", info)
                wheel.add(name, file.read_bytes(), 0o755 if os.access(file, os.X_OK) else 0o644)
        readme = read(os.path.join(HERE, "README.md")).decode()
        wheel.add(f"{info}/METADATA", METADATA.format(version=version, readme=readme).encode())
        wheel.add(f"{info}/WHEEL", f"Wheel-Version: 1.0\nGenerator: millrace\nRoot-Is-Purelib: false\nTag: {tag}\n"
                  .encode())
        wheel.add(f"{info}/entry_points.txt", b"[console_scripts]\nmillrace = millrace.cluster:main\n\n"
                  b"[pytest11]\nmillrace = millrace.pytest_plugin\n")
        wheel.close()
    print(path)
    return 0


if __name__ == "__main__":
    sys.exit(main())
