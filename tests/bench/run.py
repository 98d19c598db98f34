"""What the benchmarks share: a scratch directory, the programs of a build, and a cluster of one node."""
import importlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CONFORMANCE = os.path.join(ROOT, "tests", "conformance")
sys.path.append(CONFORMANCE)  # last: it has files with the names of ours
from ports import free_port  # noqa: E402


def say(text):
    print(text, file=sys.stderr, flush=True)


def python_with_clients():
    """The one that the conformance tests have fetched librdkafka for."""
    return importlib.import_module("clients").venv_python()


def spawn(arguments, log, core):
    def prepare():
        if core is not None:
            os.sched_setaffinity(0, {core})
    return subprocess.Popen(arguments, stdout=log, stderr=log, stdin=subprocess.DEVNULL, preexec_fn=prepare)


def stop(process, number=signal.SIGTERM):
    if process is not None and process.poll() is None:
        process.send_signal(number)
        try:
            process.wait(30)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


class Ours:
    """One controller, one node; the node alone is what is measured."""
    name = "ours"

    def __init__(self, bench, node_extra=(), check_ms=100, pinned=True):
        self.bench = bench
        self.core = 0 if pinned and bench.loops == 1 else None  # of the node
        self.check_ms = check_ms  # the default of five minutes would let logs grow; it is what an idle node has
        self.directory = os.path.join(bench.scratch, "ours")
        self.node_extra = list(node_extra)
        self.controller = self.node = None

    def path(self, name):
        return os.path.join(self.directory, name)

    def write_properties(self, role, name, lines):
        common = ["node.id=1", "controller.listener.names=CONTROLLER",
                  f"controller.quorum.voters=1@127.0.0.1:{self.controller_port}", f"process.roles={role}"]
        with open(self.path(name), "w") as file:
            file.write("\n".join(common + lines) + "\n")

    def start(self):
        shutil.rmtree(self.directory, ignore_errors=True)
        os.makedirs(self.directory)
        self.port, self.controller_port = free_port(), free_port()
        self.log = open(os.path.join(self.bench.scratch, "ours.log"), "ab")
        self.write_properties("controller", "controller.properties", [
            f"listeners=CONTROLLER://127.0.0.1:{self.controller_port}",
            f"advertised.listeners=CONTROLLER://127.0.0.1:{self.controller_port}",
            f"metadata.log.dir={self.path('controller')}"])
        self.write_properties("broker", "node.properties", [
            f"listeners=PLAINTEXT://127.0.0.1:{self.port}", f"advertised.listeners=PLAINTEXT://127.0.0.1:{self.port}",
            f"log.dirs={self.path('node')}", f"num.loops={self.bench.loops}",
            f"log.retention.check.interval.ms={self.check_ms}"] + self.node_extra)
        self.start_controller()
        self.start_node()
        wait_listening(self.port, self.node)

    def start_controller(self):
        self.controller = spawn([self.bench.program("millrace-controller"), "--config",
                                 self.path("controller.properties")], self.log, None)

    def start_node(self):
        self.node = spawn([self.bench.program("millrace-node"), "--config", self.path("node.properties")], self.log,
                          self.core)

    def arguments(self, configs):
        arguments = ["--bootstrap", f"127.0.0.1:{self.port}", "--pid", str(self.node.pid), "--create"]
        for config in configs:
            arguments += ["--config", config]
        return arguments

    def stop(self):
        stop(self.node)
        stop(self.controller)
        self.log.close()
        shutil.rmtree(self.directory, ignore_errors=True)


def wait_listening(port, process):
    until = time.monotonic() + 20
    while time.monotonic() < until:
        if process.poll() is not None:
            raise RuntimeError(f"{process.args[0]} ended with {process.returncode}")
        try:
            socket.create_connection(("127.0.0.1", port), 1).close()
            return
        except OSError:
            time.sleep(0.01)
    raise RuntimeError(f"{process.args[0]} does not listen")


class Bench:
    def __init__(self, options):
        self.options = options
        self.loops = options.loops
        self.out = os.path.join(ROOT, "build", "bench")
        self.scratch = os.path.join(options.scratch or self.out, f"scratch-{os.getpid()}")
        os.makedirs(self.scratch)
        os.makedirs(self.out, exist_ok=True)

    def program(self, name):
        path = os.path.join(self.options.build, "bin", name)
        if not os.path.exists(path):
            raise SystemExit(f"{path} is missing: run ./start, or ninja -C {self.options.build} {name}")
        return path

    def load(self, mode, arguments, timeout=180):
        """One run of the generator; None if it failed."""
        command = [self.program("millrace-load"), mode] + arguments
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=timeout,
                              preexec_fn=lambda: os.sched_setaffinity(0, {1 % os.cpu_count()}))
        for line in done.stderr.splitlines():
            say("  " + line)
        if done.returncode != 0:
            say(f"  failed ({done.returncode}): {' '.join(command[1:])} {done.stdout.strip()[-200:]}")
            return None
        return json.loads(done.stdout)
