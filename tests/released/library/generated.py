"""The folder of `millrace generate cluster`, as the archives have it."""

import re
import secrets
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .failures import CannotRun
from .workplace import clean_environment

# What stands in the archive for the secrets in the folder of `generate cluster`.
SECRETS = {name: f"@{name.upper()}@" for name in ("member", "admin", "prometheus", "store")}


def new_secrets() -> dict[str, str]:
    return {mark: secrets.token_hex(24) for mark in SECRETS.values()}


def properties(path: Path) -> dict[str, str]:
    return dict(re.findall(r"^([\w.]+)=(.*)$", path.read_text(), re.M))


def openssl(folder: Path, words: str, data: bytes = b"") -> bytes:
    done = subprocess.run(["openssl", *words.split()], cwd=folder, input=data, capture_output=True, check=False)
    if done.returncode != 0:
        raise CannotRun(f"openssl {words}: {done.stderr.decode().strip()}")
    return done.stdout


def issue_certificates(folder: Path) -> None:
    """The archive has empty files in their place. These have the names and extensions that the release gave."""
    common = "req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    authority = openssl(
        folder,
        f"{common} -days 3650 -subj /CN=millrace-ca -keyout authority.key "
        "-addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign",
    )
    for path in folder.rglob("*.pem"):
        path.write_bytes(authority)
    for path in folder.glob("hosts/*/server.pem"):
        names = f"-subj /CN=millrace-server -addext subjectAltName=DNS:{path.parent.name}"
        signer = "-CA authority.pem -CAkey authority.key -addext extendedKeyUsage=serverAuth,clientAuth"
        path.write_bytes(openssl(folder, f"{common} -days 730 -keyout - {names} {signer}"))


def usable(host: Path, authority: Path, programs: Path) -> Iterator[str]:
    trust = ["-CAfile", authority, "-untrusted", host / "server.pem", "-verify_hostname", host.name]
    commands = {"server.pem": ["openssl", "verify", *trust, host / "server.pem"]}
    for path in host.glob("*.properties"):
        installed = authority.with_name(path.name)
        installed.write_text(path.read_text().replace("/etc/millrace", str(host)))
        commands[path.name] = [programs / f"millrace-{path.stem}", "--check-config", "--config", installed]
    environment = clean_environment() | {"SSL_CERT_FILE": str(authority)}  # the system's CAs load slowly
    for name, words in commands.items():
        done = subprocess.run(words, capture_output=True, text=True, check=False, env=environment, timeout=180)
        if done.returncode != 0:
            yield f"{name} of {host.name} is refused: {' '.join(done.stderr.split())}"
