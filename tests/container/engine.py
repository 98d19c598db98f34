"""As much of a container engine as the tests need: runc, a bridge, a hosts file, volumes and published ports.

The process must have network and mount namespaces of its own (run.sh). It is the "host" of the containers.
"""
import contextlib
import itertools
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DATA = "/var/lib/kafka/data"
GATEWAY = "10.88.0.1"
NOBODY = 65534
HANG_SECONDS = 180


def run(*command, check=True, timeout=HANG_SECONDS, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=timeout, check=False, **options)
    assert not check or done.returncode == 0, f"{' '.join(command)}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done


def wait_for(what, condition, interval=0.05):
    deadline = time.monotonic() + HANG_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(interval)
    return result


def write(path, text, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, mode)


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def produce(bootstrap, topic, lines, *options):
    run("kcat", "-P", "-b", bootstrap, "-t", topic, "-X", "enable.idempotence=true", *options, input="\n".join(lines))


def consume(bootstrap, topic, *options):
    return run("kcat", "-C", "-q", "-e", "-b", bootstrap, "-t", topic, "-X", "fetch.wait.max.ms=10",
               *options).stdout.splitlines()


def certificate(folder, names, subject="millrace"):
    """Writes tls.key and a self-signed tls.crt for these host names."""
    os.makedirs(folder, exist_ok=True)
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30",
        "-subj", f"/CN={subject}", "-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in names),
        "-keyout", "tls.key", "-out", "tls.crt", cwd=folder)


class Port:
    """Forwards a port of the host to the address that `target` returns at the time of each connection."""

    def __init__(self, port, target):
        self.listener = socket.create_server(("0.0.0.0", port))
        self.target = target
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection(self.target(), 2) as server:
            server.settimeout(None)
            threading.Thread(target=self.copy, args=(server, client), daemon=True).start()
            self.copy(client, server)

    @staticmethod
    def copy(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class Container:
    """Has a read-only root, no capabilities, and an address that no earlier container had.

    With `rootless`, a plain user runs runc and is the container's only user. Otherwise root runs it, like a daemon,
    and the process has the image's user or `user`.
    """

    def __init__(self, engine, name, environment=None, command=None, mounts=None, ports=None, user=None,
                 rootless=False):
        number = next(engine.numbers)
        self.engine = engine
        self.name = name
        self.id = f"millrace-test-{os.path.basename(engine.work)[-6:]}-{number}"
        self.address = f"10.88.{number // 250}.{number % 250 + 2}"
        self.folder = engine.folder(self.id, 0o777)
        self.process = None
        self.mounts = {"/etc/hosts": engine.hosts, DATA: engine.volume(self.id, rootless), **(mounts or {})}
        self.ports = [Port(outer, lambda inner=inner: (self.address, inner)) for outer, inner in (ports or {}).items()]
        self.runc = ["runc", "--root", f"{self.folder}/state"]
        if rootless:
            self.runc = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", *self.runc]
        write(f"{self.folder}/config.json", json.dumps(self.specification(environment or {}, command, user, rootless)))
        run("ip", "-batch", "-", input=f"netns add {self.id}\n"
            f"link add veth{number} up master bridge type veth peer name eth0 netns {self.id}\n")
        run("ip", "-netns", self.id, "-batch", "-", input="link set lo up\nlink set eth0 up\n"
            f"address add {self.address}/16 dev eth0\n")
        engine.containers.append(self)

    def specification(self, environment, command, user, rootless):
        image = self.engine.image["process"]
        uid, gid = (0, 0) if rootless else user or (image["user"]["uid"], image["user"]["gid"])
        variables = dict(line.split("=", 1) for line in image["env"]) | environment
        mounts = [{"destination": "/proc", "type": "proc", "source": "proc"},
                  {"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": ["mode=755"]}]
        mounts += [{"destination": inner, "type": "bind", "source": outer, "options": ["bind"]}
                   for inner, outer in self.mounts.items()]
        linux = {"namespaces": [{"type": kind} for kind in ["pid", "mount", "ipc", "uts"] + ["user"] * rootless]}
        if rootless:
            linux["uidMappings"] = linux["gidMappings"] = [{"containerID": 0, "hostID": NOBODY, "size": 1}]
        else:
            mounts.append({"destination": "/sys", "type": "sysfs", "source": "sysfs", "options": ["ro"]})
        return {"ociVersion": "1.0.2", "hostname": self.name, "mounts": mounts, "linux": linux,
                "root": {"path": self.engine.rootfs, "readonly": True},
                "process": {"args": command or image["args"], "cwd": image["cwd"], "user": {"uid": uid, "gid": gid},
                            "env": [f"{name}={value}" for name, value in variables.items()],
                            "noNewPrivileges": True, "capabilities": {}}}

    def start(self):
        with open(f"{self.folder}/log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(["nsenter", f"--net=/run/netns/{self.id}", *self.runc, "run", "--bundle",
                                             self.folder, self.id], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def log(self):
        return read(f"{self.folder}/log") if self.process else ""

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def wait_for_line(self, text):
        wait_for(f"{text} in {self.name}", lambda: not self.runs() or text in self.log(), 0.005)
        assert text in self.log(), f"{self.name} has ended without {text}"

    def wait_until_ready(self):
        self.wait_for_line("Transitioning from RECOVERY to RUNNING")
        return self

    def execute(self, *command, **options):
        return run("nsenter", f"--net=/run/netns/{self.id}", *self.runc, "exec", self.id, *command, **options)

    def signal(self, name):
        return run(*self.runc, "kill", self.id, name, check=False).returncode == 0

    def wait(self):
        return self.process.wait(HANG_SECONDS)

    def stop(self, signal="TERM"):
        wait_for(f"{self.name} to take a signal", lambda: not self.runs() or self.signal(signal))
        return self.wait()

    def remove(self):
        if self.runs():
            self.stop("KILL")
        for port in self.ports:
            port.close()
        run("ip", "netns", "delete", self.id)
        self.engine.containers.remove(self)


class Host:
    """The network, host names and folders of a suite. It needs no image, and runs servers as plain processes."""

    def __init__(self, work):
        self.work = work
        self.hosts = f"{work}/hosts"
        self.containers = []
        shutil.rmtree(f"{work}/containers", ignore_errors=True)
        write(self.hosts, "")
        self.publish({})
        run("mount", "--bind", self.hosts, "/etc/hosts")
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        run("ip", "-batch", "-", input="link set lo up\nlink add bridge up address 02:00:00:00:00:01 type bridge\n"
            f"address add {GATEWAY}/16 dev bridge\n")
        self.environment = {"PATH": f"{os.environ['MILLRACE_BIN']}:/usr/bin:/bin", "HOME": self.folder("home")}

    def folder(self, name, mode=0o755):
        path = f"{self.work}/containers/{name}"
        os.makedirs(path, exist_ok=True)
        os.chmod(path, mode)
        return path

    def publish(self, names):
        """Makes these pairs of name and address all that resolves. The file is mounted, so it is rewritten in place."""
        text = "127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in names)
        with open(self.hosts, "r+", encoding="ascii") as file:
            file.write(text.ljust(4000) + "\n")

    def clear(self):
        for container in self.containers[::-1]:
            container.remove()
        self.publish([])

    def millrace(self, *arguments, **options):
        return run("millrace", *arguments, env=self.environment, cwd=self.environment["HOME"], **options)


class Process:
    """`millrace server --container` on the host, with these variables and a new data directory."""

    def __init__(self, host, name, variables):
        self.host = host
        self.name = name
        self.folder = tempfile.mkdtemp(dir=host.folder("processes"))
        environment = host.environment | {"KAFKA_LOG_DIRS": f"{self.folder}/data", "KAFKA_HTTP_PORT": "0"} | variables
        with open(f"{self.folder}/log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(["millrace", "server", "--container"], env=environment, stderr=log)
        host.containers.append(self)

    def log(self):
        return read(f"{self.folder}/log")

    def wait_until_ready(self):
        wait_for(self.name, lambda: self.process.poll() is not None or "the node serves clients" in self.log())
        assert self.process.poll() is None, f"{self.name} has ended"

    def remove(self):
        self.process.terminate()
        self.process.wait(HANG_SECONDS)
        self.host.containers.remove(self)


class Engine(Host):
    def __init__(self, work):
        super().__init__(work)
        self.rootfs = f"{work}/bundle/rootfs"
        self.image = json.loads(read(f"{work}/bundle/config.json"))
        self.numbers = itertools.count()
        os.chmod(f"{work}/bundle", 0o755)
        write(f"{self.rootfs}/etc/hosts", "")

    def volume(self, name, rootless=False, mount_point=DATA):
        """As in Docker, a volume has the owner and mode of its mount point in the image."""
        point = os.stat(self.rootfs + mount_point)
        path = self.folder(f"volume-{name}", point.st_mode)
        os.chown(path, *((NOBODY, NOBODY) if rootless else (point.st_uid, point.st_gid)))
        return path


def run_tests(engine, tests):
    """Calls each test, prints the counts, and exits. Further arguments select tests by name."""
    failed = 0
    tests = [test for test in tests if test.__name__ in sys.argv[2:] or not sys.argv[2:]]
    for test in tests:
        begin = time.monotonic()
        try:
            test()
            print(f"ok      {test.__name__} ({time.monotonic() - begin:.1f} s)", flush=True)
        except Exception:
            failed += 1
            for container in engine.containers:
                print(f"--- {container.name}", *container.log().splitlines()[-15:], sep="\n")
            print(f"{traceback.format_exc()}FAILED  {test.__name__}", flush=True)
        engine.clear()
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
