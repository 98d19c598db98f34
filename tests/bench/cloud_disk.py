"""An emulated network disk: a loop device on a FUSE file whose requests are delayed. Needs root and Linux 6.2.

Like a cloud volume, it has a latency, limits on requests and bytes per second, and no volatile cache. A request has at
most 256 KiB. The data stays in memory, so `trim` must follow the deletion of files.
"""
import contextlib
import ctypes
import errno
import fcntl
import heapq
import mmap
import multiprocessing
import os
import pathlib
import select
import struct
import subprocess
import time

LATENCY_S, IOPS, BYTES_PER_S = 0.001, 3000, 125e6
BURST_S = 0.05  # unused capacity is kept for so long
DISK_BYTES = 32 << 30  # on a small disk a node would shrink its write-ahead log
PAGE_BYTES = 64 << 10
FORMAT = {'ext4': 'mkfs.ext4 -q -m0 -N 65536 -J size=128 -E nodiscard,lazy_itable_init=0', 'xfs': 'mkfs.xfs -q -K'}
QUEUE = {'write_cache': 'write through', 'max_sectors_kb': '256', 'nomerges': '0', 'rotational': '0'}
# By default the kernel starts writeback after 30 s, or when a tenth of the memory is dirty. A short run of a server
# that does not sync would leave the disk idle. With this limit it reaches its steady state within a second.
WRITEBACK = {'strict_limit': '1', 'max_bytes': str(100 << 20)}
# From linux/loop.h and linux/fuse.h.
LOOP_CTL_ADD, LOOP_CTL_REMOVE, MNT_DETACH = 0x4C80, 0x4C81, 2
GETATTR, SETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC, FLUSH, INIT, FALLOCATE = (
    3, 4, 14, 15, 16, 17, 18, 20, 25, 26, 43)
WITHOUT_REPLY = (2, 36, 42)
ASYNC_READ, BIG_WRITES, ASYNC_DIO, MAX_PAGES = 1, 1 << 5, 1 << 15, 1 << 22
RANGE_AT, DATA_AT = 48, 80
ATTRIBUTES = struct.pack('<Q8xQQQ36xII12xI4x', 1 << 20, 1, DISK_BYTES, DISK_BYTES >> 9, 0o100600, 1, 4096)
REPLIES = {INIT: struct.pack('<IIIIHHIIH34x', 7, 31, 0, ASYNC_READ | BIG_WRITES | ASYNC_DIO | MAX_PAGES, 512, 512,
                             1 << 20, 1, 256),
           GETATTR: ATTRIBUTES, SETATTR: ATTRIBUTES, STATFS: struct.pack('<40xIII28x', 4096, 255, 4096),
           OPEN: bytes(16), RELEASE: b'', FSYNC: b'', FLUSH: b'', FALLOCATE: b''}
LIBC = ctypes.CDLL(None, use_errno=True)
ZEROS = memoryview(bytes(PAGE_BYTES))


class Contents:
    """A sparse image. Its memory is touched beforehand, because page faults would take the servers' processors."""

    def __init__(self, memory_bytes):
        memory = mmap.mmap(-1, memory_bytes, mmap.MAP_PRIVATE)
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory[::mmap.PAGESIZE] = bytes(memory_bytes // mmap.PAGESIZE)
        self.spare = [memoryview(memory)[at:at + PAGE_BYTES] for at in range(0, memory_bytes, PAGE_BYTES)]
        self.pages = {}

    @staticmethod
    def spans(offset, size):
        while size > 0:
            number, begin = divmod(offset, PAGE_BYTES)
            length = min(size, PAGE_BYTES - begin)
            yield number, begin, begin + length
            offset, size = offset + length, size - length

    def read(self, offset, size):
        return b''.join(self.pages.get(number, ZEROS)[begin:end] for number, begin, end in self.spans(offset, size))

    def write(self, offset, data):
        for number, begin, end in self.spans(offset, len(data)):
            if (page := self.pages.get(number)) is None:
                page = self.pages[number] = self.spare.pop() if self.spare else memoryview(bytearray(PAGE_BYTES))
                page[:begin], page[end:] = ZEROS[:begin], ZEROS[end:]
            page[begin:end], data = data[:end - begin], data[end - begin:]

    def discard(self, offset, size):
        whole = range(-(-offset // PAGE_BYTES), (offset + size) // PAGE_BYTES)
        self.spare += [self.pages.pop(number) for number in self.pages.keys() & whole]
        for number in {whole.start - 1, whole.stop} & self.pages.keys():
            begin, end = max(offset - number * PAGE_BYTES, 0), min(offset + size - number * PAGE_BYTES, PAGE_BYTES)
            self.pages[number][begin:end] = ZEROS[begin:end]


def serve(channel, memory_bytes):
    def reply(unique, body, error=0):
        os.writev(channel, [struct.pack('<IiQ', 16 + len(body), -error, unique), body])

    contents, request, delayed = Contents(memory_bytes), memoryview(bytearray(2 << 20)), []
    requests_until = bytes_until = 0
    os.setsid()  # after Ctrl-C, the disk must work until it is unmounted
    os.nice(-10)
    while True:
        while delayed and delayed[0][0] <= time.monotonic():
            reply(*heapq.heappop(delayed)[1:])
        if not select.select([channel], [], [], max(delayed[0][0] - time.monotonic(), 0) if delayed else None)[0]:
            continue
        now = time.monotonic()
        os.readv(channel, [request])
        operation, unique = struct.unpack_from('<IQ', request, 4)
        if operation in (READ, WRITE):
            offset, size = struct.unpack_from('<QI', request, RANGE_AT)
            if operation == WRITE:
                contents.write(offset, request[DATA_AT:DATA_AT + size])
            requests_until = max(requests_until, now - BURST_S) + 1 / IOPS
            bytes_until = max(bytes_until, now - BURST_S) + size / BYTES_PER_S
            body = struct.pack('<I4x', size) if operation == WRITE else contents.read(offset, size)
            heapq.heappush(delayed, (max(now, requests_until, bytes_until) + LATENCY_S, unique, body))
        elif operation not in WITHOUT_REPLY:
            if operation == FALLOCATE:
                contents.discard(*struct.unpack_from('<QQ', request, RANGE_AT))
            reply(unique, REPLIES.get(operation, b''), 0 if operation in REPLIES else errno.ENOSYS)


def call(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def remove_device(control, number):
    time.sleep(0.5)  # the kernel detaches a loop device in the background
    fcntl.ioctl(control, LOOP_CTL_REMOVE, number)


@contextlib.contextmanager
def mounted(folder, file_system='ext4', memory_bytes=2 << 30):
    """Makes `folder` the root of a new disk."""
    image = pathlib.Path(f'{folder}.image')
    os.makedirs(folder)
    image.touch()
    with contextlib.ExitStack() as undo:
        with open('/dev/fuse', 'r+b', buffering=0) as channel:
            options = f'fd={channel.fileno()},rootmode=100000,user_id=0,group_id=0'
            if LIBC.mount(b'cloud', bytes(image), b'fuse', 0, options.encode()) != 0:
                raise OSError(ctypes.get_errno(), 'cannot mount FUSE')
            undo.callback(LIBC.umount2, bytes(image), MNT_DETACH)
            server = multiprocessing.get_context('fork').Process(target=serve, args=(channel.fileno(), memory_bytes))
            server.start()
            undo.callback(server.kill)
        # A device of its own, because the queue's settings would outlive this use.
        control = undo.enter_context(open('/dev/loop-control', 'rb'))
        number = fcntl.ioctl(control, LOOP_CTL_ADD, 1000 + server.pid % 100_000)
        undo.callback(remove_device, control, number)
        device = f'/dev/loop{number}'
        call('losetup', '--direct-io=on', device, image)
        undo.callback(call, 'losetup', '--detach', device)
        for name, value in QUEUE.items():
            pathlib.Path(f'/sys/block/loop{number}/queue/{name}').write_text(value)
        for name, value in WRITEBACK.items():
            pathlib.Path(f'/sys/block/loop{number}/bdi/{name}').write_text(value)
        call(*FORMAT[file_system].split(), device)
        call('mount', device, folder)
        undo.callback(call, 'umount', folder)
        yield folder


def trim(folder):
    call('fstrim', folder)
