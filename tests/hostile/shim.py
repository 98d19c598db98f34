"""The other end of clock_shim.c: a server's own wall clock, and its disk that fails."""
import mmap
import os
import struct

from processes import BIN
from suite import Skip

LIBRARY = os.path.join(BIN, 'hostile_shim.so')
SIZE = 4096
WRITE, SYNC, READ, BAD_SECTORS = 1, 2, 4, 8
BAD_SECTOR = b'!BADSEC!'


class Shim:
    """Of one server, which is started with its `environment`."""

    def __init__(self, server):
        if not os.path.exists(LIBRARY):
            raise Skip(f'{LIBRARY} is not built')
        self.path = server.directory + '.shim'
        with open(self.path, 'wb') as file:
            file.write(bytes(SIZE))
        with open(self.path, 'r+b') as file:
            self.memory = mmap.mmap(file.fileno(), SIZE)
        server.environment = {**server.environment, 'LD_PRELOAD': LIBRARY, 'HOSTILE_SHIM': self.path}

    def set_clock(self, seconds):
        struct.pack_into('<q', self.memory, 0, int(seconds * 1000))

    def fail(self, path, kinds=WRITE | SYNC, error=0, delay_ms=0):
        """From now on calls on files below the path end with this errno (0: EIO),
        or, with a delay, take so long or until `heal`."""
        struct.pack_into('<I', self.memory, 8, 0)
        self.memory[16:16 + 256] = path.encode().ljust(256, b'\0')
        struct.pack_into('<I', self.memory, 272, delay_ms)
        struct.pack_into('<I', self.memory, 12, error)
        struct.pack_into('<I', self.memory, 8, kinds)

    def enable_bad_sectors(self):
        """A read that covers the bytes BAD_SECTOR fails with EIO. As on a disk, overwriting them repairs that."""
        self.fail('', BAD_SECTORS)

    def heal(self):
        struct.pack_into('<I', self.memory, 8, 0)
