"""What TLS costs, ours alone: W17 the same load through a plain listener and one with TLS, W18 a client's latency while
others come, a thousand handshakes a second. Called by run.py."""
import ctypes
import json
import os
import ssl
import statistics
import struct
import subprocess
import time

import neighbour
import run

# Workload: mode, what the generator is told, topic's settings.
SHAPES = {
    "W17-produce-16k": ("produce", ["--record-size", "1024", "--records", "15"], run.MEMORY),
    "W17-produce-62k": ("produce", ["--record-size", "1024", "--records", "60"], run.MEMORY),
    "W17-fetch-64k": ("fetch", ["--max-bytes", str(64 << 10)], run.WHOLE),
    "W17-fetch-1m": ("fetch", ["--max-bytes", str(1 << 20)], run.WHOLE),
}
CIPHER = "aes-256-gcm"  # what clients of OpenSSL and Java prefer
FILL = 400_000_000  # so little that what is read more slowly stays in the page cache, too
HANDSHAKES_PER_S = 1000


def make_certificate(path):
    """Writes authority.pem for clients and server.pem for servers. `path` gives the path for a file's name."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", path("key.pem"),
                    "-out", path("authority.pem")], check=True, stderr=subprocess.DEVNULL)
    with open(path("server.pem"), "w") as server:
        for name in ("key.pem", "authority.pem"):
            with open(path(name)) as file:
                server.write(file.read())


class Listening(run.Ours):
    """A node with a plain listener and one with TLS."""

    def start(self):
        self.tls_port = run.free_port()
        super().start()

    def write_properties(self, role, name, lines):
        if role == "broker":
            make_certificate(self.path)
            listeners = f"PLAINTEXT://127.0.0.1:{self.port},SSL://127.0.0.1:{self.tls_port}"
            lines = [line for line in lines if "listeners=" not in line] + [
                f"listeners={listeners}", f"advertised.listeners={listeners}",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
                f"ssl.keystore.location={self.path('server.pem')}"]
        super().write_properties(role, name, lines)

    def arguments(self, configs, tls=False):
        arguments = super().arguments(configs)
        if tls:
            arguments[1] = f"127.0.0.1:{self.tls_port}"
            arguments += ["--tls", self.path("authority.pem")]
        return arguments


def cipher_speed(core, seconds):
    """Of records, by openssl itself."""
    return subprocess.Popen(["taskset", "-c", str(core), "openssl", "speed", "-elapsed", "-seconds", str(seconds),
                             "-bytes", "16384", "-evp", CIPHER],
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)


def cipher_s_per_gb():
    """On the broker's core, while the generator's ciphers as well: it does so in the runs with TLS, and two processors
    of a virtual machine may be one core's."""
    with cipher_speed(1 % os.cpu_count(), 3) as other, cipher_speed(0, 1) as own:
        speed = float(own.communicate()[0].split()[-1].rstrip("k"))
        other.terminate()
    return 1e6 / speed


def measure(bench, node, shape, tls, pair):
    mode, arguments, configs = SHAPES[shape]
    side = "tls" if tls else "plain"
    result = bench.load(mode, node.arguments(configs, tls) + arguments + [
        "--topic", shape.rsplit("-", 1)[0].lower(), "--label", f"{shape}/{side}", "--seconds",
        str(bench.options.seconds), "--warmup", str(bench.options.warmup)])
    if result is None:
        raise RuntimeError(f"{shape} failed")
    result.update(workload=shape, side=side, pair=pair)
    bench.runs.append(result)
    return result["cpu_s_per_gb"]


def run_shape(bench, node, shape):
    rows = []
    for pair in range(bench.options.pairs):
        cipher = cipher_s_per_gb()
        order = (False, True) if pair % 2 == 0 else (True, False)
        costs = {tls: measure(bench, node, shape, tls, pair) for tls in order}
        rows.append((costs[False], costs[True], cipher, costs[True] / (1.3 * costs[False] + cipher)))
    plain, tls, cipher, share = (statistics.median(column) for column in zip(*rows, strict=True))
    return {"plain": plain, "tls": tls, "cipher": cipher, "goal": 1.3 * plain + cipher, "tls_of_goal": share,
            "least": min(row[3] for row in rows), "most": max(row[3] for row in rows)}


def costs(bench, names):
    shapes = run.selected(SHAPES, names)
    if not shapes:
        return {}
    node = Listening(bench)
    try:
        node.start()
        for shape in {shape.rsplit("-", 1)[0]: shape for shape in shapes if "fetch" in shape}.values():
            bench.load("fill", node.arguments(run.WHOLE) + ["--bytes", str(FILL), "--topic",
                                                            shape.rsplit("-", 1)[0].lower(), "--label", "fill"])
        return {shape: run_shape(bench, node, shape) for shape in shapes}
    finally:
        node.stop()


def slices(nice, slice_ns):
    """This process gets slices of the processor of that length, 0: the system's. Who has short ones interrupts others
    as soon as it wakes up (Linux 6.12)."""
    number = {"x86_64": 314, "aarch64": 274}[os.uname().machine]  # of sched_setattr
    ctypes.CDLL(None).syscall(number, 0, struct.pack("IIQiIQQQ", 48, 0, 0, nice, 0, slice_ns, 0, 0), 0)


def neighbour_p99_ms(node, seconds):
    context = ssl.create_default_context(cafile=node.path("authority.pem"))
    with context.wrap_socket(neighbour.connect(node.tls_port), server_hostname="127.0.0.1") as stream:
        return neighbour.p99_ms(stream, seconds)


def crowd_of(bench, node, seconds):
    """Comes at its rate for so long."""
    return subprocess.Popen([
        bench.program("millrace-load"), "storm", *node.arguments(run.WHOLE, tls=True), "--rate", str(HANDSHAKES_PER_S),
        "--connections", str(int(HANDSHAKES_PER_S * seconds)), "--seconds", "0.1"], stdout=subprocess.PIPE, text=True,
        preexec_fn=lambda: slices(0, 0))  # noqa: PLW1509 (this process has one thread)


def handshakes(bench):
    node = Listening(bench)
    seconds = bench.options.seconds
    rows = []
    try:
        node.start()
        # What the client waits for is the server: the crowd on the same core does not keep it from running.
        os.sched_setaffinity(0, {1 % os.cpu_count()})
        slices(os.getpriority(os.PRIO_PROCESS, 0), 100_000)
        for _ in range(bench.options.pairs):
            quiet = neighbour_p99_ms(node, seconds)
            crowd = crowd_of(bench, node, seconds + 1)
            time.sleep(0.5)
            busy = neighbour_p99_ms(node, seconds)
            told = crowd.communicate(timeout=60)[0]
            if crowd.returncode != 0:
                raise RuntimeError("W18: not all who came got in; is the machine busy?")
            rows.append([quiet, busy, json.loads(told)])
    finally:
        os.sched_setaffinity(0, range(os.cpu_count()))
        node.stop()
    ratios = [busy / quiet for quiet, busy, _ in rows]
    return {"quiet_p99_ms": statistics.median(row[0] for row in rows),
            "busy_p99_ms": statistics.median(row[1] for row in rows),
            "ratio": statistics.median(ratios), "least": min(ratios), "most": max(ratios), "goal": 2.0,
            "handshakes_per_s": statistics.median(row[2]["connections"] / row[2]["storm_s"] for row in rows),
            "server_cpu_ms": statistics.median(1000 * row[2]["storm_cpu_s"] / row[2]["connections"] for row in rows)}


def run_all(bench, names):
    results = costs(bench, [name for name in names if name.startswith("W17")])
    if "W18" in names:
        results["W18"] = handshakes(bench)
    return results
