"""W19, a disk that is behind: one topic whose files grow, and what that costs the loop and another client. Ours alone.
Called by run.py.

W19-flat writes as fast as the disk takes it. W19-100m writes 100 MB a second, for a slower --scratch."""
import multiprocessing
import os
import statistics
import threading
import time

import neighbour
import run

SHAPES = {"W19-flat": [], "W19-100m": ["--rate", "1600", "--sleep"]}  # requests of 62 KB
LOOK_S = 0.001


def longest_sleep_ms(pid, seconds):
    """For which the first thread of the process, its loop, was seen waiting for a disk."""
    longest, since = 0.0, None
    until = time.monotonic() + seconds
    stat = os.open(f"/proc/{pid}/task/{pid}/stat", os.O_RDONLY)
    while (now := time.monotonic()) < until:
        sleeps = os.pread(stat, 1024, 0).rsplit(b")", 1)[1].split()[0] == b"D"
        since = (since or now) if sleeps else None
        longest = max(longest, now - (since or now))
        time.sleep(LOOK_S)
    os.close(stat)
    return 1000 * longest


def measure(bench, shape, watcher):
    options, written = bench.options, []
    ours = run.Ours(bench, check_ms=300000, pinned=False)

    def write():
        written.append(bench.load("produce", ours.arguments(run.WHOLE) + SHAPES[shape] + [
            "--topic", "busy", "--records", "60", "--seconds", str(options.seconds), "--warmup", str(options.warmup),
            "--label", shape]))

    writer = threading.Thread(target=write)
    try:
        ours.start()
        writer.start()
        time.sleep(options.warmup)
        slept = watcher.apply_async(longest_sleep_ms, (ours.node.pid, options.seconds))
        with neighbour.connect(ours.port) as stream:
            result = {"neighbour_p99_ms": neighbour.p99_ms(stream, options.seconds), "longest_sleep_ms": slept.get()}
        writer.join()
    finally:
        ours.node.kill()  # a clean stop would wait for the disk
        ours.stop()
    if None in written:
        raise RuntimeError(f"{shape} failed")
    return {**result, "mb_per_s": written[0]["mb_per_s"]}


def run_shape(bench, shape):
    """Median, least and most of each figure."""
    with multiprocessing.Pool(1) as watcher:
        rows = [measure(bench, shape, watcher) for _ in range(bench.options.pairs)]
    return {name: [round(pick([row[name] for row in rows]), 1) for pick in (statistics.median, min, max)]
            for name in rows[0]}


def run_all(bench, names):
    return {shape: run_shape(bench, shape) for shape in run.selected(SHAPES, names)}
