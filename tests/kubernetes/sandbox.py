"""A sandbox is a process 1 with its own namespaces and control groups. Sandboxes can be nested.

It keeps Kubernetes from changing the real machine by accident. It is no security boundary: the files are shared.
"""
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time

NAMESPACES = ["--cgroup", "--ipc", "--mount", "--net", "--pid", "--uts"]
CGROUPS = pathlib.Path("/sys/fs/cgroup")
START_SECONDS = 300


class Error(Exception):
    """A message for the user."""


def execute(*command, **options):
    """Returns the standard output."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, **options)
    if done.returncode != 0:
        raise Error(f"{' '.join(done.args)}: {done.stderr.strip()}")
    return done.stdout


def retry(what, action):
    """Repeats `action` until its result is true. An error counts as false."""
    deadline, cause = time.monotonic() + START_SECONDS, ""
    while time.monotonic() < deadline:
        try:
            if result := action():
                return result
        except (Error, OSError) as error:
            cause = f": {error}"
        time.sleep(0.3)
    raise Error(f"timed out waiting for {what}{cause}")


def own_cgroups():
    """Maps the name of each hierarchy of version 1, such as `memory` or `name=systemd`, to this process's group."""
    rows = (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text("ascii").splitlines())
    return {name: group.lstrip("/") for _, name, group in rows if name}


def mount_point(hierarchy):
    return CGROUPS / hierarchy.removeprefix("name=")


def start_time(pid):
    return pathlib.Path(f"/proc/{pid}/stat").read_text("utf-8").rpartition(")")[2].split()[19]


def remove_cgroup(group):
    for folder, _, _ in os.walk(group, topdown=False):
        os.rmdir(folder)
    return True


class Sandbox:
    """The view from outside. It is valid in the namespaces of the process that starts the sandbox."""

    def __init__(self, folder, environment):
        self.folder = folder
        self.environment = environment
        self.record = folder / "sandbox.json"

    def read(self, key):
        return json.loads(self.record.read_text("utf-8"))[key]

    def init(self):
        """The id of its process 1, or None if it does not run."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, ValueError):
            pid = self.read("unshare")
            if start_time(pid) == self.read("start_time"):  # otherwise the id now belongs to another process
                return int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text("ascii"))
        return None

    def start(self, command):
        """Its control groups are children of the caller's, so the caller's limits still apply."""
        if self.init():
            raise Error(f"{self.folder.name} is already running")
        self.folder.mkdir(exist_ok=True)
        groups = []
        for hierarchy, parent in own_cgroups().items():
            group = mount_point(hierarchy) / parent / f"{self.folder.parent.name}.{self.folder.name}"
            group.mkdir(exist_ok=True)
            groups.append(str(group))
            if "cpuset" in hierarchy.split(","):  # it accepts no process while these are empty
                for name in ("cpuset.cpus", "cpuset.mems"):
                    (group / name).write_bytes((group.parent / name).read_bytes())
        with open(self.folder / "init.log", "ab") as log:
            process = subprocess.Popen(["unshare", *NAMESPACES, "--fork", "--kill-child", "--mount-proc", *command],
                                       cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log, start_new_session=True,
                                       preexec_fn=lambda: join_cgroups(groups))  # noqa: PLW1509 - there is one thread
        self.record.write_text(json.dumps({"unshare": process.pid, "start_time": start_time(process.pid),
                                           "groups": groups}), "utf-8")
        retry(self.folder.name, lambda: self.init() or process.poll() is not None)
        self.require_running()

    def require_running(self):
        if not (pid := self.init()):
            raise Error(f"{self.folder.name} is not running; see {self.folder}/init.log")
        return pid

    def kill(self):
        """With process 1, the kernel ends every other process, and then frees the mounts and the network."""
        if not self.record.exists():
            return
        if pid := self.init():
            os.kill(pid, signal.SIGKILL)
        retry(f"the end of {self.folder.name}", lambda: not self.init())
        retry(f"the control groups of {self.folder.name}", lambda: all(map(remove_cgroup, self.read("groups"))))
        self.record.unlink()

    def run(self, command, **options):
        """Runs a command inside, in the caller's directory, and returns its exit code."""
        pid, groups = self.require_running(), self.read("groups")
        return subprocess.call(["nsenter", f"--target={pid}", *NAMESPACES, "env", f"--chdir={os.getcwd()}", *command],
                               env=self.environment, preexec_fn=lambda: join_cgroups(groups), **options)


def join_cgroups(groups):
    for group in groups:
        pathlib.Path(group, "cgroup.procs").write_text("0", "ascii")


def set_cgroup(name, value):
    """Limits the sandbox that this process is in, which must be isolated."""
    (path,) = CGROUPS.glob(f"*/{name}")
    path.write_text(str(value), "ascii")


def shadow(path, text):
    """Mounts a file with this text over `path`."""
    with tempfile.NamedTemporaryFile("w", dir="/run", delete=False) as file:
        file.write(text + "\n")
    os.chmod(file.name, 0o644)
    execute("mount", "--bind", file.name, path)


def isolate(host_name):
    """The first act of process 1. Afterwards only the sandbox's network settings and control groups are writable."""
    if os.getpid() != 1:
        raise Error("only process 1 of a sandbox may do this")
    execute("hostname", host_name)
    execute("mount", "-t", "tmpfs", "-o", "mode=755", "run", "/run")

    # A kubelet deletes the groups below /kubepods that it does not know. A new mount shows only the sandbox's own.
    execute("umount", "--lazy", "/sys")
    execute("mount", "-t", "sysfs", "--read-only", "sys", "/sys")
    execute("mount", "-t", "tmpfs", "-o", "mode=755", "cgroups", CGROUPS)
    for hierarchy in own_cgroups():
        options = f"none,{hierarchy}" if hierarchy.startswith("name=") else hierarchy
        execute("mount", "--mkdir", "-t", "cgroup", "-o", options, "cgroup", mount_point(hierarchy))

    for folder in ("/proc/sys", "/proc/sys/net"):
        execute("mount", "--bind", folder, folder)
    execute("mount", "-o", "remount,bind,ro", "/proc/sys")
    for path in ("/proc/sys/kernel/panic", "/sys/kernel"):
        if not os.statvfs(path).f_flag & os.ST_RDONLY:
            raise Error(f"{path} is not read-only")
    execute("mount", "--bind", "/dev/null", "/dev/kmsg")
    shadow("/etc/hosts", f"127.0.0.1 localhost {host_name}")
    execute("ip", "link", "set", "lo", "up")
