"""What three replicas cost beside one: three nodes and a controller, the same load with acks=all on a topic of one
replica and on one of three, in turn. Called by run.py."""
import glob
import os
import shutil
import statistics
import subprocess
import time

import run

NODES = 3
CLUSTER_ID = "benchAAAAAAAAAAAAAAAAA"
# So little is kept that each log has begun to write its expired files over before the counted window, those of three
# replicas too: else one topic would pay for new pages and the other not.
KEPT = ["durability=memory", f"segment.bytes={16 << 20}", f"retention.bytes={32 << 20}", "file.delete.delay.ms=0"]
WARMUP_S = 6
PATIENCE_S = 30
SHAPES = {"W14-16k": (15, 5), "W14-250k": (250, 2)}  # records of 1 KiB in a request, requests in flight


class Fleet:
    """Controllers and nodes, for a `with`; all of them are measured together."""
    name = "fleet"
    start_timeout_s = PATIENCE_S

    def __init__(self, bench, settings=None, controllers=1, brokers=NODES, keystore=None):
        """`settings` are lines for the nodes' files, in place of those that the workloads of run.py need. With
        `keystore`, a PEM file, clients can also connect to `tls_bootstrap`."""
        self.bench, self.brokers, self.keystore = bench, brokers, keystore
        self.settings = settings if settings is not None else [f"num.loops={bench.loops}",
                                                               "log.retention.check.interval.ms=100"]
        self.controllers = controllers
        self.directory = os.path.join(bench.scratch, self.name)
        self.processes = []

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
            time.sleep(0.3)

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
        with open(os.path.join(self.bench.scratch, self.name + ".log"), "ab") as log:
            self.processes.append(run.spawn(self.command(program, path), log, None))

    def command(self, program, properties):
        return [self.bench.program(program), "--config", properties]

    def measure(self, shape, replicas, configs, pair):
        records, depth = SHAPES[shape]
        arguments = ["--bootstrap", self.bootstrap, "--create", "--replicas", str(replicas), "--acks", "-1",
                     "--topic", f"{shape}-{replicas}".lower(), "--record-size", "1024", "--records", str(records),
                     "--connections", "8", "--depth", str(depth), "--label", f"{shape}/{replicas}",
                     "--seconds", str(self.bench.options.seconds),
                     "--warmup", str(max(self.bench.options.warmup, WARMUP_S))]
        for config in configs:
            arguments += ["--config", config]
        for process in self.processes:
            arguments += ["--pid", str(process.pid)]
        result = self.bench.load("produce", arguments)
        if result is None:
            raise RuntimeError(f"{shape} with {replicas} replicas failed")
        result.update(workload=shape, side=f"{replicas} replicas", pair=pair)
        self.bench.runs.append(result)
        return result["cpu_s_per_gb"]

    def stop(self):
        for process in reversed(self.processes):
            run.stop(process)
        shutil.rmtree(self.directory, ignore_errors=True)


def run_shape(bench, shape):
    """CPU seconds per GB over all processes, and how many times those of one replica three cost."""
    rows = []
    with Fleet(bench) as fleet:
        for pair in range(bench.options.pairs):
            order = (1, 3) if pair % 2 == 0 else (3, 1)
            costs = {replicas: fleet.measure(shape, replicas, KEPT, pair) for replicas in order}
            rows.append((costs[1], costs[3]))
    ratios = [three / one for one, three in rows]
    return {"one": statistics.median(row[0] for row in rows), "three": statistics.median(row[1] for row in rows),
            "ratio": statistics.median(ratios), "least": min(ratios), "most": max(ratios), "goal": 2.5}


def run_all(bench, names):
    return {shape: run_shape(bench, shape) for shape in run.selected(SHAPES, names)}
