"""Runs the parts of the suite in CONFORMANCE_LANES processes at once, because most parts wait more than they compute.

Each lane has a local cluster of its own and takes the next part that no other lane has claimed."""
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading

CLAIMS = 'CONFORMANCE_CLAIMS'  # set for a lane: the folder with an entry for each claimed part
COUNTS = re.compile(r'(\d+) passed, (\d+) failed, (\d+) skipped\n')


def wanted():
    """Whether this process is to start lanes instead of running parts."""
    shared = os.environ.get('BOOTSTRAP') or os.environ.get('CONFORMANCE_DIR')
    return int(os.environ.get('CONFORMANCE_LANES', '1')) > 1 and CLAIMS not in os.environ and not shared


def claim(parts, cluster):
    """Yields the parts that this process runs."""
    for part in parts:
        if CLAIMS not in os.environ:
            yield part
        elif part == 'dump':
            if cluster.own:  # every lane that has started its cluster checks what is on its disks
                yield part
        else:
            try:
                os.mkdir(os.path.join(os.environ[CLAIMS], part))
            except FileExistsError:
                continue
            yield part


class Lane:
    def __init__(self, claims):
        self.process = subprocess.Popen([sys.executable, '-B', *sys.argv], env={**os.environ, CLAIMS: claims},
                                        stdout=subprocess.PIPE, text=True, errors='replace')
        self.counts = (0, 1, 0)  # a lane that ends without counts has failed
        self.failures = []
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if counts := COUNTS.fullmatch(line):
                self.counts = tuple(map(int, counts.groups()))
            elif self.failures or line.startswith('repeated: '):
                self.failures.append(line)
            else:
                print(line, end='', flush=True)
        self.process.wait()


def run_all():
    """Runs this command in each lane, prints their output and the sum of their counts, and returns the exit code."""
    with tempfile.TemporaryDirectory(prefix='millrace-lanes-') as claims:
        lanes = [Lane(claims) for _ in range(int(os.environ['CONFORMANCE_LANES']))]
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: [lane.process.terminate() for lane in lanes])
        for lane in lanes:
            lane.reader.join()
    print(''.join(line for lane in lanes for line in lane.failures), end='')
    passed, failed, skipped = map(sum, zip(*(lane.counts for lane in lanes), strict=True))
    print(f'{passed} passed, {failed} failed, {skipped} skipped')
    return 1 if failed or not passed else 0
