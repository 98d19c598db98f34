"""Runs the containers of the kubelet's stand-in under runc, on the bridge of host.py."""
import contextlib
import itertools
import json
import os
import socket
import subprocess
import threading

from host import HANG_SECONDS, Host, read, run, wait_for, write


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
    """Has a read-only root, no capabilities, and an address that no earlier container had."""

    def __init__(self, engine, name, environment, command, mounts, user):
        number = next(engine.numbers)
        self.engine = engine
        self.name = name
        self.id = f"millrace-test-{os.path.basename(engine.work)[-6:]}-{number}"
        self.address = f"10.77.{number // 250}.{number % 250 + 2}"
        self.folder = engine.folder(self.id, 0o777)
        self.process = None
        self.mounts = {"/etc/hosts": engine.hosts, **mounts}
        self.runc = ["runc", "--root", f"{self.folder}/state"]
        write(f"{self.folder}/config.json", json.dumps(self.specification(environment, command, user)))
        run("ip", "-batch", "-", input=f"netns add {self.id}\n"
            f"link add veth{number} up master bridge type veth peer name eth0 netns {self.id}\n")
        run("ip", "-netns", self.id, "-batch", "-", input="link set lo up\nlink set eth0 up\n"
            f"address add {self.address}/16 dev eth0\n")
        engine.containers.append(self)

    def specification(self, environment, command, user):
        image = self.engine.image["process"]
        uid, gid = user
        variables = dict(line.split("=", 1) for line in image["env"]) | environment
        mounts = [{"destination": "/proc", "type": "proc", "source": "proc"},
                  {"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": ["mode=755"]},
                  {"destination": "/sys", "type": "sysfs", "source": "sysfs", "options": ["ro"]}]
        mounts += [{"destination": inner, "type": "bind", "source": outer, "options": ["bind"]}
                   for inner, outer in self.mounts.items()]
        linux = {"namespaces": [{"type": kind} for kind in ["pid", "mount", "ipc", "uts"]]}
        return {"ociVersion": "1.0.2", "hostname": self.name, "mounts": mounts, "linux": linux,
                "root": {"path": self.engine.rootfs, "readonly": True},
                "process": {"args": command, "cwd": image["cwd"], "user": {"uid": uid, "gid": gid},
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

    def execute(self, *command, **options):
        return run("nsenter", f"--net=/run/netns/{self.id}", *self.runc, "exec", self.id, *command, **options)

    def signal(self, name):
        return run(*self.runc, "kill", self.id, name, check=False).returncode == 0

    def wait(self):
        return self.process.wait(HANG_SECONDS)

    def remove(self):
        wait_for(f"{self.name} to take a signal", lambda: not self.runs() or self.signal("KILL"))
        self.wait()
        run("ip", "netns", "delete", self.id)
        self.engine.containers.remove(self)


class Engine(Host):
    def __init__(self, work):
        super().__init__(work)
        self.rootfs = f"{work}/bundle/rootfs"
        self.image = json.loads(read(f"{work}/bundle/config.json"))
        self.numbers = itertools.count()
        os.chmod(f"{work}/bundle", 0o755)
        write(f"{self.rootfs}/etc/hosts", "")
