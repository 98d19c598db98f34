"""Record batches and their codecs, written against the protocol alone so that they judge a build from outside."""

import json
import struct
import subprocess
import time
import zlib

from .failures import Failed

TRANSACTIONAL, CONTROL = 0x10, 0x20  # attributes of a batch

Record = tuple[int, int, int, bytes | None, bytes | None, list[tuple[str, bytes | None]]]


def copy_back(out, distance, size):
    if distance == 0 or distance > len(out):
        raise Failed("a compressed batch is damaged")
    while size > 0:  # may overlap itself
        piece = out[len(out) - distance : len(out) - distance + size]
        out += piece
        size -= len(piece)


def lz4_length(data, at, length):
    """A length that begins in a token; 15 there: bytes follow, up to the first that is not 255."""
    if length == 15:
        while data[at] == 255:
            length += 255
            at += 1
        length += data[at]
        at += 1
    return length, at


def lz4_block(data, out):
    at = 0
    while at < len(data):
        token = data[at]
        literals, at = lz4_length(data, at + 1, token >> 4)
        out += data[at : at + literals]
        at += literals
        if at >= len(data):
            return
        distance = data[at] | data[at + 1] << 8
        size, at = lz4_length(data, at + 2, token & 15)
        copy_back(out, distance, size + 4)


def lz4(data):
    flags = data[4]
    at = 7 + (8 if flags & 8 else 0) + (4 if flags & 1 else 0)
    out = bytearray()
    while True:
        (size,) = struct.unpack_from("<I", data, at)
        at += 4
        if size == 0:
            return bytes(out)
        block = data[at : at + (size & 0x7FFFFFFF)]
        if size >> 31:
            out += block
        else:
            lz4_block(block, out)
        at += len(block) + (4 if flags & 16 else 0)


def snappy_block(data):
    at = shift = size = 0
    while True:
        size |= (data[at] & 127) << shift
        shift += 7
        at += 1
        if data[at - 1] < 128:
            break
    out = bytearray()
    while at < len(data):
        tag = data[at]
        at += 1
        kind, length = tag & 3, tag >> 2
        if kind == 0:
            if length >= 60:
                wide = length - 59
                length = int.from_bytes(data[at : at + wide], "little")
                at += wide
            out += data[at : at + length + 1]
            at += length + 1
        elif kind == 1:
            copy_back(out, (tag >> 5) << 8 | data[at], (length & 7) + 4)
            at += 1
        else:
            wide = 2 if kind == 2 else 4
            copy_back(out, int.from_bytes(data[at : at + wide], "little"), length + 1)
            at += wide
    if len(out) != size:
        raise Failed("a batch of codec snappy is damaged")
    return bytes(out)


def snappy(data):
    if not data.startswith(b"\x82SNAPPY\0"):
        return snappy_block(data)
    out, at = b"", 16  # Java's framing: blocks behind their sizes
    while at < len(data):
        (size,) = struct.unpack_from(">I", data, at)
        out += snappy_block(data[at + 4 : at + 4 + size])
        at += 4 + size
    return out


def zstd(data):
    done = subprocess.run(["zstd", "-dcq"], input=data, capture_output=True, check=False)
    if done.returncode != 0:
        raise Failed(f"a batch of codec zstd is damaged: {done.stderr.decode().strip()}")
    return done.stdout


CODECS = (bytes, lambda data: zlib.decompress(data, 31), snappy, lz4, zstd)


def crc_of_byte(value):
    for _ in range(8):
        value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value


CRC_TABLE = [crc_of_byte(value) for value in range(256)]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def varint(data, at):
    value = shift = 0
    while True:
        byte = data[at]
        at += 1
        value |= (byte & 127) << shift
        if byte < 128:
            return value >> 1 ^ -(value & 1), at
        shift += 7


def to_varint(value):
    value = value << 1 ^ value >> 63
    out = b""
    while value > 127:
        out += bytes([value & 127 | 128])
        value >>= 7
    return out + bytes([value])


def sized(data, at):
    size, at = varint(data, at)
    return (None, at) if size < 0 else (data[at : at + size], at + size)


class Batch:
    """A record batch of format 2, as it is stored."""

    def __init__(self, data):
        self.data = data
        (
            self.base,
            _,
            _,
            self.magic,
            self.crc,
            self.attributes,
            self.last_delta,
            self.first_time,
            self.max_time,
            self.producer,
            self.epoch,
            self.sequence,
            self.count,
        ) = struct.unpack_from(">qiibIhiqqqhii", data)
        if self.magic != 2:
            raise Failed(f"a batch of format {self.magic} at offset {self.base}")

    def records(self):
        """(offset, timestamp, timestamp type, key, value, headers)"""
        data = CODECS[self.attributes & 7](self.data[61:])
        appended = self.attributes >> 3 & 1
        at = 0
        for _ in range(self.count):
            size, at = varint(data, at)
            end = at + size
            time_delta, at = varint(data, at + 1)
            offset_delta, at = varint(data, at)
            key, at = sized(data, at)
            value, at = sized(data, at)
            count, at = varint(data, at)
            headers = []
            for _ in range(count):
                name, at = sized(data, at)
                content, at = sized(data, at)
                headers.append((name.decode(), content))
            if at != end:
                raise Failed(f"the record at offset {self.base + offset_delta} is damaged")
            stamp = self.max_time if appended else self.first_time + time_delta
            yield self.base + offset_delta, stamp, appended, key, value, headers


def make_batch(values, producer=-1, epoch=-1, sequence=-1, time_ms=None):
    """An uncompressed batch without keys."""
    time_ms = int(time.time() * 1000) if time_ms is None else time_ms
    records = b""
    for delta, value in enumerate(values):
        record = b"\0" + to_varint(0) + to_varint(delta) + to_varint(-1) + to_varint(len(value)) + value + to_varint(0)
        records += to_varint(len(record)) + record
    tail = (
        struct.pack(">hiqqqhii", 0, len(values) - 1, time_ms, time_ms, producer, epoch, sequence, len(values)) + records
    )
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


def batch_of(
    pairs: list[tuple[bytes | None, bytes | None]],
    producer: int = -1,
    epoch: int = -1,
    sequence: int = -1,
    attributes: int = 0,
) -> bytes:
    """An uncompressed batch of keys and values."""
    records = b""
    for delta, pair in enumerate(pairs):
        record = b"\0\0" + to_varint(delta)
        record += b"".join(to_varint(-1) if part is None else to_varint(len(part)) + part for part in pair) + b"\0"
        records += to_varint(len(record)) + record
    tail = struct.pack(">h", attributes) + make_batch([b""] * len(pairs), producer, epoch, sequence)[23:61] + records
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


def canonical(record):
    """The text of which the checksums are: a line of JSON without blanks,
    [offset, timestamp, 0 create time or 1 append time, key, value, [[header name, header value], ...]],
    where keys and values are hexadecimal digits or null."""
    offset, stamp, kind, key, value, headers = record

    def text(data):
        return None if data is None else data.hex()

    return (
        json.dumps(
            [offset, stamp, kind, text(key), text(value), [[name, text(data)] for name, data in headers]],
            separators=(",", ":"),
        ).encode()
        + b"\n"
    )
