#!/usr/bin/env python3
"""Compares how fast one consumer reads from several builds, on loopback and over a link with a round trip of 50 ms.

    tests/bench/long_link.py old=OLD/bin new=build/release/bin

A setting may follow a folder after a comma. The last folder must have millrace-load. A thread delays the IP packets
between two tun devices, so TCP itself sees the delay. The script makes its own network namespaces, and needs root."""
import argparse
import collections
import contextlib
import fcntl
import json
import os
import select
import statistics
import struct
import subprocess
import tempfile
import threading
import time

import measuring

SERVER, CLIENT, LOOPBACK = "192.0.2.1", "192.0.2.2", "127.0.0.1"
ONE_WAY_S, MTU = 0.025, 9000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
PLAIN, TLS, REMOTE, CONTROLLER = range(4)
TOPIC = ["--topic", "t", "--partitions", "1", "--connections", "1"]
CELLS = {"loopback, 1 MiB": (PLAIN, 1), "loopback, 16 MiB": (PLAIN, 16), "loopback, TLS, 1 MiB": (TLS, 1),
         "loopback, TLS, 16 MiB": (TLS, 16), "50 ms, 1 MiB": (REMOTE, 1), "50 ms, 16 MiB": (REMOTE, 16)}


def start(stack, *words):
    process = stack.enter_context(subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    stack.callback(process.terminate)
    return process


def wait_for(condition):
    until = time.monotonic() + 30
    while not condition():
        if time.monotonic() > until:
            raise SystemExit("a server or the link did not start")
        time.sleep(0.1)


def delay_packets(near, far):
    waiting = collections.deque()
    while True:
        timeout = max(waiting[0][0] - time.monotonic(), 0) if waiting else None
        for device in select.select([near, far], [], [], timeout)[0]:
            waiting.append((time.monotonic() + ONE_WAY_S, far if device == near else near, os.read(device, MTU)))
        while waiting and waiting[0][0] <= time.monotonic():
            os.write(*waiting.popleft()[1:])


def make_link(stack, congestion):
    """Returns the words that run a program at the far end."""
    far = start(stack, "unshare", "--net", "sleep", "infinity").pid
    wait_for(lambda: os.readlink(f"/proc/{far}/ns/net") != os.readlink("/proc/self/ns/net"))
    os.open(f"/proc/{far}/ns/net", os.O_RDONLY)  # keeps the far device for as long as the thread reads it
    devices = {name: os.open("/dev/net/tun", os.O_RDWR) for name in (b"near", b"far")}
    for name, device in devices.items():
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name, IFF_TUN | IFF_NO_PI))
    enter = ["nsenter", "--net", "--target", str(far)]
    subprocess.run(["sh", "-ec", f"""ip link set lo up; ip link set far netns {far}
        ip address add {SERVER}/24 dev near; ip link set near up mtu {MTU} txqueuelen 20000
        {" ".join(enter)} sh -ec 'ip address add {CLIENT}/24 dev far; ip link set far up mtu {MTU} txqueuelen 20000'
        ip route replace {CLIENT} dev near congctl {congestion}
        ip route replace local {LOOPBACK} dev lo table local congctl {congestion}"""], check=True)
    # The kernel sometimes stops widening the receive window, which would hide the sender's limits.
    subprocess.run([*enter, "sysctl", "-qw", "net.ipv4.tcp_rmem=4096 33554432 33554432"], check=True)
    threading.Thread(target=delay_packets, args=devices.values(), daemon=True).start()
    return enter


def start_build(stack, folder, port, build):
    """Returns the node's process."""
    binaries, *settings = build.split(",")
    controller = f"{LOOPBACK}:{port + CONTROLLER}"
    listeners = f"PLAINTEXT://{LOOPBACK}:{port},SSL://{LOOPBACK}:{port + TLS},REMOTE://{SERVER}:{port + REMOTE}"
    shared = ["cluster.id=benchbenchbenchbenchbA", "http.port=0", f"controller.quorum.voters=9@{controller}"]
    files = {"controller": ["node.id=9", f"listeners=CONTROLLER://{controller}", f"metadata.log.dir={folder}/{port}-9"],
             "node": ["node.id=1", f"listeners={listeners}", f"log.dirs={folder}/{port}-1", *settings,
                      "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,REMOTE:PLAINTEXT,"
                      "CONTROLLER:PLAINTEXT",
                      "ssl.keystore.type=PEM", f"ssl.keystore.location={folder}/server.pem"]}
    for role, lines in files.items():
        with open(f"{folder}/{port}-{role}.properties", "w") as file:
            file.write("\n".join(shared + lines) + "\n")
        process = start(stack, f"{binaries}/millrace-{role}", "--config", file.name)
    create = [f"{binaries}/millrace", "-b", f"{LOOPBACK}:{port}", "topic", "create", "t", "-p", "1"]
    wait_for(lambda: subprocess.run(create, capture_output=True, check=False).returncode == 0)
    return process


def fetch(load, node, port, cell):
    """Returns MB/s, and the CPU seconds per GB of the node, and of both ends. `load` starts the generator."""
    listener, mebibytes = cell
    host, seconds = (SERVER, "4") if listener == REMOTE else (LOOPBACK, "1")
    before = measuring.cpu_seconds([node])
    result = json.loads(subprocess.check_output(
        [*load, "--bootstrap", f"{host}:{port + listener}", "--max-bytes", str(mebibytes << 20), "--warmup", "0",
         "--seconds", seconds], stderr=subprocess.DEVNULL))
    cpu = measuring.cpu_seconds([node]) - before
    gigabytes = max(result["bytes"], 1) / 1e9  # only whole responses count, and a slow run may have none
    return gigabytes * 1e3 / result["seconds"], cpu / gigabytes, (cpu + result["generator_cpu_s"]) / gigabytes


def describe(runs, first_runs, column):
    low, ratio, high = statistics.quantiles(a[column] / b[column] for a, b in zip(runs, first_runs, strict=True))
    return f"{statistics.median(run[column] for run in runs):8.3f} x{ratio:.2f} ({low:.2f} to {high:.2f})"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("builds", nargs="+", metavar="NAME=FOLDER")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--congestion", default="cubic")
    parser.add_argument("--only", default="", help="the cells that have this text")
    options = parser.parse_args()
    os.unshare(os.CLONE_NEWNET)
    builds = dict(build.split("=", 1) for build in options.builds)
    program = [*builds.values()][-1].split(",")[0] + "/millrace-load"
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        enter = make_link(stack, options.congestion)
        measuring.make_certificate(lambda name: f"{folder}/{name}")
        ports = {name: 9000 + 10 * index for index, name in enumerate(builds)}
        nodes = {name: start_build(stack, folder, ports[name], builds[name]) for name in builds}
        for port in ports.values():
            subprocess.run([program, "fill", *TOPIC, "--bootstrap", f"{LOOPBACK}:{port}", "--bytes", str(256 << 20)],
                           capture_output=True, check=True)
        load = [program, "fetch", *TOPIC]
        loads = {PLAIN: load, TLS: [*load, "--tls", f"{folder}/authority.pem"], REMOTE: [*enter, *load]}
        print("Medians, and the ratios to the first build with their quartiles")
        for title, cell in (item for item in CELLS.items() if options.only in item[0]):
            runs = {name: [] for name in builds}
            for turn in range(options.rounds):
                for name in [*builds][::-1 if turn % 2 else 1]:
                    runs[name].append(fetch(loads[cell[0]], nodes[name], ports[name], cell))
            for name in builds:
                speed, node, both = (describe(runs[name], [*runs.values()][0], column) for column in range(3))
                print(f"{title:22} {name:8} MB/s {speed}  CPU s/GB: node {node}, both ends {both}", flush=True)


if __name__ == "__main__":
    main()
