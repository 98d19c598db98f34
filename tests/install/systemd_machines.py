"""Machines with systemd and an installation of Millrace, in the namespaces that on_machines.sh has prepared.

This process is the operator's machine. In its scripts, `ssh root@NAME` enters a machine's namespaces."""
import contextlib
import itertools
import os
import signal
import subprocess
import tempfile

from host import GATEWAY, HANG_SECONDS, ROOT, WORK, Host, read, run, wait_for, write

HOST = Host(WORK)
HOME = HOST.environment["HOME"]
SSH = ('ssh() { nsenter --all --target "$(cat ~/"$1")" '
       'env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -c "${*:2}"; }\n')
NUMBERS = itertools.count(1)


class Machine:
    def __init__(self, name: str) -> None:
        number = next(NUMBERS)
        self.name = name
        self.link = f"machine{number}"  # also names its network namespace
        self.address = f"{GATEWAY}{number}"
        self.disk = HOST.folder(self.link)
        run("mount", "-t", "tmpfs", "tmpfs", self.disk)
        run("ip", "-batch", "-", input=f"netns add {self.link}\n"
            f"link add {self.link} master bridge type veth peer name eth0 netns {self.link}\n")
        run("ip", "-netns", self.link, "-batch", "-",
            input=f"link set lo up\nlink set eth0 up\naddress add {self.address}/16 dev eth0\n")

    def boot(self) -> None:
        run("ip", "link", "set", self.link, "up")
        cgroup = tempfile.mkdtemp(dir=os.environ["CGROUP"])
        with open(f"{self.disk}/boot.log", "wb") as log:
            self.process = subprocess.Popen(
                ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', cgroup,
                 "nsenter", f"--net=/run/netns/{self.link}",
                 "unshare", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--kill-child",
                 f"{ROOT}/tests/install/boot.sh", self.disk, f"{HOST.work}/installed"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.pid = int(wait_for("a first process", lambda: run("pgrep", f"-P{self.process.pid}", check=False).stdout))
        for host in (self.name, self.address):
            write(f"{HOME}/root@{host}", str(self.pid))
        HOST.containers.append(self)
        wait_for("systemd", lambda: self.process.poll() is not None or
                 "/run/systemd/private" in read(f"/proc/{self.process.pid}/net/unix"))
        assert self.process.poll() is None, f"{self.name} did not boot"

    def log(self) -> str:
        return run("cat", f"{self.disk}/boot.log", f"{self.disk}/rootfs/var/log/services", check=False).stdout

    def remove(self) -> None:
        """The link goes first, so that peers get no reset, as after a power cut."""
        run("ip", "link", "set", self.link, "down")
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, signal.SIGKILL)
        self.process.wait(HANG_SECONDS)
        HOST.containers.remove(self)


def shell(script: str) -> None:
    """Runs a script on the operator's machine, until its first failure."""
    run("bash", "-exo", "pipefail", "-c", SSH + script, env=HOST.environment, cwd=HOME, stdin=subprocess.DEVNULL)
