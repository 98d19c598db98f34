"""Apache Kafka on loopback, in the shape of replicas.Fleet: three brokers and three controllers, each in its JVM."""
import importlib
import signal
import sys

import replicas
import run

sys.path.append(run.CONFORMANCE)  # last: it has files with the names of ours
clients = importlib.import_module("clients")

# The options and the broker's heap that kafka-server-start.sh sets. A controller of a few topics needs less.
JVM_OPTIONS = ["-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true"]
HEAPS = {"millrace-node": "1g", "millrace-controller": "256m"}
# By default the files of a deleted topic stay for a minute, in which later runs would pay for writing them back.
SETTINGS = ["log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100"]


def java():
    """The first words of a JVM with Kafka's jars, which are fetched once, as for the conformance tests."""
    return [clients.needs("java", "default-jre-headless"), "-cp", clients.java_class_path("tools")]


def version():
    return clients.jar("tools", "kafka-server").removesuffix(".jar").rsplit("-", 1)[1]


class KafkaFleet(replicas.Fleet):
    name = "kafka"
    start_timeout_s = 180

    def __init__(self, bench):
        super().__init__(bench, SETTINGS, controllers=3)
        self.tools = None

    def start(self):
        self.tools = clients.ToolRunner()
        try:
            super().start()
        finally:
            self.tools.stop()

    def spawn(self, program, name, lines):
        # Without log.dirs a controller would also format /tmp/kafka-logs.
        super().spawn(program, name, [*lines, f"log.dirs={self.directory}/{name}"])

    def command(self, program, properties):
        """Formats the server's directory first, as Kafka requires."""
        code, output = self.tools.run("kafka.tools.StorageTool", "format", "--cluster-id", replicas.CLUSTER_ID,
                                      "--config", properties)
        if code != 0:
            raise RuntimeError(f"Kafka cannot format the directory of {properties}: {output}")
        return [*java(), *JVM_OPTIONS, f"-Xms{HEAPS[program]}", f"-Xmx{HEAPS[program]}", "kafka.Kafka", properties]

    def stop(self):
        """A clean shutdown takes long, and the data is deleted anyway."""
        for process in self.processes:
            run.stop(process, signal.SIGKILL)
        super().stop()
