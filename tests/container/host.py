"""What the suites share: their network and folders, kcat, servers as plain processes, and the test for pytest.

The process must have network and mount namespaces of its own (run.sh). It is the "host" of the containers.
"""
import os
import shutil
import signal
import subprocess
import tempfile
import time

from harness.servers import ServerProcess

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
WORK = os.environ["TEST_WORK"]
GATEWAY = "10.77.0.1"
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


class Host:
    """The network, host names and folders of a suite. It needs no image, and runs servers as plain processes."""

    def __init__(self, work):
        # Process 1 receives only the signals that it handles. Its end kills all other processes of the namespace.
        signal.signal(signal.SIGTERM, lambda *_: os._exit(1))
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

    def print_logs(self):
        for container in self.containers:
            print(f"--- {container.name}", *container.log().splitlines()[-15:], sep="\n")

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
            self.process = ServerProcess(["millrace", "server", "--container"], env=environment, stderr=log)
        host.containers.append(self)

    def log(self):
        return read(f"{self.folder}/log")

    def wait_until_ready(self):
        wait_for(self.name, lambda: self.process.poll() is not None or "the node serves clients" in self.log())
        assert self.process.poll() is None, f"{self.name} has ended"

    def remove(self):
        self.process.stop()
        self.host.containers.remove(self)


def as_steps(host, tests):
    """A test for pytest that runs each of `tests` as a step, on a cleared host."""
    def run_step(test):
        try:
            test()
        except Exception:
            host.print_logs()
            raise
        finally:
            host.clear()

    def test_all(steps):
        for test in tests:
            steps.test(test.__name__, run_step, test)

    return test_all
