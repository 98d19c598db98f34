"""What several benchmarks need in order to measure servers."""
import os
import pathlib
import subprocess
import sys
import time

TRAFFIC = os.path.join(os.path.dirname(os.path.abspath(__file__)), "traffic.py")
# A disk is rested when so many small syncs in a row each end in time.
REST_SYNCS, REST_SYNC_S, REST_PAUSE_S, REST_TIMEOUT_S = 40, 0.02, 0.01, 120
INSIDE = "MILLRACE_BENCH_NAMESPACES"


def enter_namespaces() -> None:
    """Mounts then end with this process, and no port is taken."""
    if INSIDE not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", *sys.argv],
                   os.environ | {INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    # BBR costs much more CPU time on loopback. A namespace may choose only among the algorithms that the host allows.
    allowed = pathlib.Path("/proc/sys/net/ipv4/tcp_allowed_congestion_control").read_text().split()
    pathlib.Path("/proc/sys/net/ipv4/tcp_congestion_control").write_text("cubic" if "cubic" in allowed else "reno")


def cpu_seconds(processes):
    """By the clocks that clock_getcpuclockid(3) names: the ticks in /proc are too coarse for a consumer's run."""
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)


def resident_mb(processes):
    pages = sum(int(pathlib.Path(f"/proc/{one.pid}/statm").read_text().split()[1]) for one in processes)
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6


def idle_seconds():
    """Of all processors that this process may use, including the time in which they waited for a disk."""
    names = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    rows = (line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines())
    return sum(int(row[4]) + int(row[5]) for row in rows if row[0] in names) / os.sysconf("SC_CLK_TCK")


def rest_disk(directory):
    """Writeback, and a file system that discards freed blocks, delay every sync for a while after a run."""
    os.sync()
    until, calm = time.monotonic() + REST_TIMEOUT_S, 0
    with open(os.path.join(directory, "probe"), "wb", buffering=0) as probe:
        while calm < REST_SYNCS:
            began = time.monotonic()
            if began > until:
                raise SystemExit(f"the disk is still busy after {REST_TIMEOUT_S} s")
            probe.write(bytes(4096))
            os.fdatasync(probe)
            calm = calm + 1 if time.monotonic() - began < REST_SYNC_S else 0
            time.sleep(REST_PAUSE_S)


def make_certificate(path):
    """Writes authority.pem for clients and server.pem for servers. `path` gives the path for a file's name."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", path("key.pem"),
                    "-out", path("authority.pem")], check=True, stderr=subprocess.DEVNULL)
    with open(path("server.pem"), "w") as server:
        for name in ("key.pem", "authority.pem"):
            with open(path(name)) as file:
                server.write(file.read())
