"""The columns of the damage matrix (damage.py): what can happen to a file."""
import os
import struct

import batch
from shim import BAD_SECTOR
from suite import Failure

KINDS = ('flipped', 'zeroed', 'shortened', 'missing', 'older', 'unreadable')
# No checksum covers these fields of a batch header: the position of the byte, and the bit that is flipped.
HEADER_FLIPS = {'offset-low': (7, 2), 'offset-high': (5, 1), 'length': (11, 8), 'epoch': (14, 1)}
SEGMENT_KINDS = KINDS + tuple(HEADER_FLIPS)
SECTOR = 512


def middle_batch(data):
    """The position of a segment's middle batch."""
    sizes = [len(found[-1]) for found in batch.split(data)]
    return sum(sizes[:len(sizes) // 2])


def is_intact(data):
    """Whether a client accepts the batch."""
    return len(data) >= batch.OVERHEAD and struct.unpack_from('>I', data, 17)[0] == batch.crc32c(data[21:])


def damage_file(path, kind, older=None):
    """Changes the file in place. `older`: its former contents; by default the first half of its batches."""
    before = path.read_bytes()
    if kind == 'missing':
        path.unlink()
        return
    data = bytearray(before)
    # The middle of what is used: preallocated space and padding are zeros.
    at = max(len(data[:len(data.rstrip(b'\0')) // 2 + 1].rstrip(b'\0')) - 1, 0)
    if kind in HEADER_FLIPS:
        position, bit = HEADER_FLIPS[kind]
        data[middle_batch(before) + position] ^= bit
    elif kind == 'flipped':
        data[at] ^= 1
    elif kind == 'zeroed':
        sector = slice(at // SECTOR * SECTOR, (at // SECTOR + 1) * SECTOR)
        data[sector] = bytes(len(data[sector]))
    elif kind == 'shortened':
        del data[at:]
    elif kind == 'unreadable':
        at = max(min(at, len(data) - len(BAD_SECTOR)), 0) // len(BAD_SECTOR) * len(BAD_SECTOR)
        data[at:at + len(BAD_SECTOR)] = BAD_SECTOR
    else:
        data = before[:middle_batch(before)] if older is None else older
    if data == before:
        raise Failure(f'{path} is the same after the damage "{kind}"')
    with path.open('r+b') as file:
        file.write(data)
        file.truncate()
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)  # the damage is on the disk, not in memory
