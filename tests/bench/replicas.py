"""A cluster of several nodes on loopback, for the benchmarks that need replicas."""
import glob
import os
import shutil
import subprocess
import time

import run

NODES = 3
CLUSTER_ID = "benchAAAAAAAAAAAAAAAAA"
PATIENCE_S = 30


class Fleet:
    """Controllers and nodes, for a `with`; all of them are measured together."""
    name = "fleet"
    start_timeout_s = PATIENCE_S

    def __init__(self, bench, settings, controllers=1, brokers=NODES, keystore=None):
        """`settings` are lines for the nodes' files. With `keystore`, a PEM file, clients can also connect to
        `tls_bootstrap`."""
        self.bench, self.brokers, self.keystore = bench, brokers, keystore
        self.settings = settings
        self.controllers = controllers
        self.directory = os.path.join(bench.scratch, self.name)
        self.processes = []
        self.launched = None  # when the first of them was started

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        shutil.rmtree(self.directory, ignore_errors=True)
        os.makedirs(self.directory)
        voters = {NODES + number: f"127.0.0.1:{run.free_port()}" for number in range(1, self.controllers + 1)}
        common = [f"cluster.id={CLUSTER_ID}", "controller.listener.names=CONTROLLER",
                  "controller.quorum.voters=" + ",".join(f"{number}@{address}" for number, address in voters.items())]
        for number, address in voters.items():
            self.spawn("millrace-controller", f"controller-{number}", common + [
                f"node.id={number}", "process.roles=controller", f"listeners=CONTROLLER://{address}",
                f"metadata.log.dir={self.directory}/controller-{number}"])
        for number in range(1, self.brokers + 1):
            self.port = run.free_port()
            self.spawn("millrace-node", f"node-{number}", common + [
                f"node.id={number}", "process.roles=broker", *self.listener_lines(),
                f"log.dirs={self.directory}/node-{number}", *self.settings])
        self.bootstrap = f"127.0.0.1:{self.port}"
        # Only nodes that have registered get partitions, and a topic of three replicas needs them all.
        until = time.monotonic() + self.start_timeout_s
        while self.create("ready", 1, [], check=time.monotonic() > until).returncode != 0:
            self.check_running()
            time.sleep(0.05)

    def listener_lines(self):
        plain = f"listeners=PLAINTEXT://127.0.0.1:{self.port}"
        if self.keystore is None:
            return [plain]
        self.tls_bootstrap = f"127.0.0.1:{run.free_port()}"
        return [f"{plain},SSL://{self.tls_bootstrap}", f"ssl.keystore.location={self.keystore}",
                "ssl.keystore.type=PEM",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT"]

    def check_running(self):
        for process in self.processes:
            if process.poll() is not None:
                raise RuntimeError(f"the server of {process.args[-1]} ended with {process.returncode}")

    def create(self, topic, partitions, configs, check=True):
        words = [self.bench.program("millrace"), "topic", "create", topic, "--partitions", str(partitions),
                 "--replicas", str(self.brokers), "--if-not-exists", "--bootstrap", self.bootstrap]
        return subprocess.run(words + [word for config in configs for word in ("--config", config)],
                              capture_output=True, check=check)

    def delete(self, topic):
        """Returns when the files are gone: removing them keeps the disk busy."""
        subprocess.run([self.bench.program("millrace"), "topic", "delete", topic, "--yes", "--bootstrap",
                        self.bootstrap], capture_output=True, check=True)
        until = time.monotonic() + PATIENCE_S
        while glob.glob(f"{self.directory}/node-*/{topic}-*") and time.monotonic() < until:
            time.sleep(0.05)

    def spawn(self, program, name, lines):
        path = os.path.join(self.directory, name + ".properties")
        with open(path, "w") as file:
            file.write("\n".join(lines) + "\n")
        self.launch(self.command(program, path))

    def launch(self, words):
        self.launched = self.launched or time.monotonic()
        with open(os.path.join(self.bench.scratch, self.name + ".log"), "ab") as log:
            self.processes.append(run.spawn(words, log, None))

    def kill_and_restart(self):
        killed, self.processes, self.launched = self.processes, [], None
        for process in killed:
            process.kill()
        for process in killed:
            process.wait()
        for process in killed:
            self.launch(process.args)

    def command(self, program, properties):
        return [self.bench.program(program), "--config", properties]

    def stop(self):
        for process in reversed(self.processes):
            run.stop(process)
        shutil.rmtree(self.directory, ignore_errors=True)
