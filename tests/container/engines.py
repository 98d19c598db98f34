"""A Docker daemon and a Podman that belong to the suite, with the image loaded.

Their sockets, firewall rules, mounts and processes are in the suite's namespaces (run.sh) and end with them. Their
files are in the work folder. The network has no route to a registry.
"""
import json
import os
import resource
import subprocess

from host import ROOT, Host, read, run, wait_for, write

ENGINES = ("docker", "podman")


class Engines(Host):
    def __init__(self, work):
        super().__init__(work)
        self.home = self.folder("engines")
        self.cgroup = os.path.basename(work)
        # Nothing of the caller's environment may select another daemon, image or cluster.
        path = f"{ROOT}/build/docker/usr/sbin:{ROOT}/build/docker/usr/bin:{os.environ['PATH']}:/usr/sbin"
        os.environ.clear()
        os.environ.update(PATH=path, HOME=self.home, TMPDIR=self.home, DOCKER_HOST=f"unix://{self.home}/docker.sock",
                          CONTAINERS_CONF=f"{self.home}/podman.conf",
                          CONTAINERS_STORAGE_CONF=f"{self.home}/storage.conf",
                          # Without each of these, Testcontainers may pull an image.
                          TESTCONTAINERS_RYUK_DISABLED="true", TESTCONTAINERS_CHECKS_DISABLE="true",
                          TESTCONTAINERS_HOST_OVERRIDE="localhost")
        # The engines write to these whatever their configuration says.
        for folder in ("/dev/shm", "/etc/docker", "/opt/containerd", "/var/lib/cni", "/var/lib/containers"):
            run("mount", "--mkdir", "-t", "tmpfs", "tmpfs", folder)
        self.start_docker()
        self.configure_podman()
        for engine in ENGINES:
            run(engine, "load", "--input", f"{work}/image.tar")

    def start_docker(self):
        """The daemon uses overlay2 where that works, and vfs elsewhere."""
        write(f"{self.home}/.docker/config.json", json.dumps({"cliPluginsExtraDirs": [f"{ROOT}/build/compose/bin"]}))
        with open(f"{self.home}/dockerd.log", "w", encoding="utf-8") as log:
            daemon = subprocess.Popen(["dockerd", "-H", os.environ["DOCKER_HOST"], f"--data-root={self.home}/docker",
                                       "--exec-opt=native.cgroupdriver=cgroupfs", f"--cgroup-parent={self.cgroup}"],
                                      stdout=log, stderr=log)
        wait_for("dockerd", lambda: daemon.poll() is not None or not run("docker", "ps", check=False).returncode, 0.3)
        assert daemon.poll() is None, read(log.name)
        print(run("docker", "info", "--format=Docker {{.ServerVersion}} on {{.Driver}}").stdout, end="")

    def configure_podman(self):
        """By default Podman raises two limits, which even root may be forbidden to do."""
        files, processes = (resource.getrlimit(kind)[1] for kind in (resource.RLIMIT_NOFILE, resource.RLIMIT_NPROC))
        write(os.environ["CONTAINERS_CONF"], f"""
            [containers]
            default_ulimits = ["nofile={files}:{files}", "nproc={processes}:{processes}"]
            log_driver = "k8s-file"
            [engine]
            runtime = "runc"
            cgroup_manager = "cgroupfs"
            events_logger = "file"
            [network]
            network_config_dir = "{self.home}/networks"
            """)
        write(os.environ["CONTAINERS_STORAGE_CONF"],
              f'[storage]\ndriver = "vfs"\ngraphroot = "{self.home}/podman"\nrunroot = "/run/podman-storage"\n')

    def print_logs(self):
        for engine in ENGINES:
            for name in names(engine):
                print(f"--- {name}", *Container(name, engine).log().splitlines()[-15:], sep="\n")

    def clear(self):
        for engine in ENGINES:
            if left := names(engine):
                run(engine, "rm", "--force", "--volumes", *left)


def names(engine):
    return run(engine, "ps", "--all", "--format={{.Names}}").stdout.split()


class Container:
    def __init__(self, name, engine="docker"):
        self.name = name
        self.engine = engine

    def inspect(self, field):
        return run(self.engine, "inspect", "--format={{." + field + "}}", self.name).stdout.strip()

    def log(self):
        done = run(self.engine, "logs", self.name, check=False)
        return done.stdout + done.stderr

    def is_ready(self):
        ready = "the node serves clients" in self.log()
        assert ready or self.inspect("State.Running") == "true", f"{self.name} has ended"
        return ready

    def wait_until_ready(self):
        wait_for(self.name, self.is_ready, 0.2)
        return self

    def execute(self, *command, **options):
        return run(self.engine, "exec", self.name, *command, **options)

    def wait(self):
        return int(run(self.engine, "wait", self.name).stdout)

    def stop(self, signal):
        run(self.engine, "kill", "--signal", signal, self.name)
        return self.wait()

    def remove(self):
        run(self.engine, "rm", "--volumes", self.name)


class Compose:
    def __init__(self, path):
        self.path = path

    def run(self, *arguments):
        return run("docker", "compose", "-f", self.path, *arguments)

    def up(self):
        self.run("up", "--wait")
        return self

    def container(self, service):
        return Container(self.run("ps", "--all", "--quiet", service).stdout.strip())
