"""An emulated network disk: a loop device on a FUSE file whose requests cloud_disk.c delays.

Like a cloud volume, it has a latency, limits on requests and bytes per second, and no volatile cache. A request has at
most 256 KiB. The data stays in memory, so `trim` must follow the deletion of files. Needs root, Linux 6.2 and `cc`.
"""
import contextlib
import ctypes
import fcntl
import math
import os
import pathlib
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import IO, NamedTuple

DISK_BYTES = 32 << 30  # on a small disk a node would shrink its write-ahead log
FORMAT = {'ext4': 'mkfs.ext4 -q -m0 -N 65536 -J size=128 -E nodiscard,lazy_itable_init=0', 'xfs': 'mkfs.xfs -q -K'}
QUEUE = {'write_cache': 'write through', 'max_sectors_kb': '256', 'nomerges': '0', 'rotational': '0'}
# By default the kernel starts writeback after 30 s, or when a tenth of the memory is dirty. A short run of a server
# that does not sync would leave the disk idle. With this limit it reaches its steady state within a second.
WRITEBACK = {'strict_limit': '1', 'max_bytes': str(100 << 20)}
# From linux/loop.h and sys/mount.h.
LOOP_CTL_ADD, LOOP_CTL_REMOVE, MNT_DETACH = 0x4C80, 0x4C81, 2
LIBC = ctypes.CDLL(None, use_errno=True)


class Model(NamedTuple):
    latency_ms: float
    iops: float
    mb_per_s: float
    burst_ms: float  # unused capacity is kept for so long
    spread: float = 0  # the deviation of the latency's logarithm: at 0.5, one request in 100 takes 3 times the median


USUAL = Model(1, 3000, 125, 50)
UNLIMITED = Model(0, math.inf, math.inf, 0)


class Disk(NamedTuple):
    folder: str
    models: IO[bytes]
    queue: pathlib.Path

    def set_cache(self, volatile: bool) -> None:
        """With a volatile cache the kernel adds a flush to every sync. The flush itself takes no emulated time."""
        (self.queue / 'write_cache').write_text('write back' if volatile else 'write through')

    def set_model(self, model: Model) -> None:
        """It applies to the requests that arrive from now on."""
        self.models.write(struct.pack('5d', *model))


def call(*words: str | os.PathLike[str]) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def start_server(channel: int, memory_bytes: int) -> subprocess.Popen[bytes]:
    """It is compiled here, so that comparing two installed releases needs no build of this tree."""
    with tempfile.TemporaryDirectory() as folder:
        program = f'{folder}/cloud_disk'
        call('cc', '-std=c23', '-D_GNU_SOURCE', '-O2', '-o', program, pathlib.Path(__file__).with_suffix('.c'), '-lm')
        # In a session of its own, because after Ctrl-C the disk must work until it is unmounted.
        return subprocess.Popen([program, str(channel), str(DISK_BYTES), str(memory_bytes)], stdin=subprocess.PIPE,
                                bufsize=0, pass_fds=[channel], start_new_session=True)


def remove_device(control: IO[bytes], number: int) -> None:
    """The kernel detaches a loop device in the background, and refuses to remove it until then."""
    for _ in range(100):
        with contextlib.suppress(OSError):
            fcntl.ioctl(control, LOOP_CTL_REMOVE, number)
            return
        time.sleep(0.05)
    fcntl.ioctl(control, LOOP_CTL_REMOVE, number)


@contextlib.contextmanager
def mounted(folder: str, file_system: str, model: Model, memory_bytes: int = 2 << 30) -> Iterator[Disk]:
    """Makes `folder` the root of a new disk. It takes more memory than `memory_bytes` only if its data needs that."""
    image = pathlib.Path(f'{folder}.image')
    os.makedirs(folder)
    image.touch()
    with contextlib.ExitStack() as undo:
        with open('/dev/fuse', 'r+b', buffering=0) as channel:
            options = f'fd={channel.fileno()},rootmode=100000,user_id=0,group_id=0'
            if LIBC.mount(b'cloud', bytes(image), b'fuse', 0, options.encode()) != 0:
                raise OSError(ctypes.get_errno(), 'cannot mount FUSE')
            undo.callback(LIBC.umount2, bytes(image), MNT_DETACH)
            server = undo.enter_context(start_server(channel.fileno(), memory_bytes))
        # A device of its own, because the queue's settings would outlive this use.
        control = undo.enter_context(open('/dev/loop-control', 'rb'))
        number = fcntl.ioctl(control, LOOP_CTL_ADD, 1000 + server.pid % 100_000)
        undo.callback(remove_device, control, number)
        device = f'/dev/loop{number}'
        call('losetup', '--direct-io=on', device, image)
        undo.callback(call, 'losetup', '--detach', device)
        assert server.stdin is not None
        disk = Disk(folder, server.stdin, pathlib.Path(f'/sys/block/loop{number}/queue'))
        for name, value in QUEUE.items():
            (disk.queue / name).write_text(value)
        for name, value in WRITEBACK.items():
            pathlib.Path(f'/sys/block/loop{number}/bdi/{name}').write_text(value)
        call(*FORMAT[file_system].split(), device)
        call('mount', device, folder)
        undo.callback(call, 'umount', folder)
        undo.callback(disk.set_model, UNLIMITED)
        disk.set_model(model)
        yield disk


def trim(folder: str) -> None:
    call('fstrim', folder)
