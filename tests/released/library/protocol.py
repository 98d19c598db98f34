"""A small Kafka client, with the oldest versions that the first release offered where those suffice."""

import base64
import functools
import hashlib
import hmac
import io
import secrets
import socket
import struct
import time
from typing import Any

from .batches import Batch
from .failures import Failed, judge

TIMEOUT_S = 60
NOT_YET = (5, 6)  # errors of a partition that a node is still opening: no leader, not the leader


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        values = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return values if len(values) > 1 else values[0]

    def bytes(self, form="i"):
        size = self.take(form)
        if size < 0:
            return None
        self.at += size
        return self.data[self.at - size : self.at]

    def text(self):
        data = self.bytes("h")
        return None if data is None else data.decode()


def text(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


class Client:
    """Speaks to one node, which leads all partitions."""

    def __init__(self, host, port):
        try:
            self.socket = socket.create_connection((host, port), TIMEOUT_S)
        except OSError as problem:
            raise Failed(f"no connection to the node: {problem}") from problem
        self.correlation = 0

    def close(self):
        self.socket.close()

    def ask(self, key, version, body):
        self.correlation += 1
        request = struct.pack(">hhi", key, version, self.correlation) + text("released") + body
        try:
            self.socket.sendall(struct.pack(">i", len(request)) + request)
            (size,) = struct.unpack(">i", self.receive(4))
            answer = Reader(self.receive(size))
        except OSError as problem:
            raise Failed(f"request {key} version {version}: {problem}") from problem
        if answer.take("i") != self.correlation:
            raise Failed(f"request {key} version {version} got the answer to another one")
        return answer

    def receive(self, size):
        data = b""
        while len(data) < size:
            piece = self.socket.recv(size - len(data))
            if not piece:
                raise OSError("the connection was closed")
            data += piece
        return data

    def offset(self, topic, partition, stamp):
        """stamp: -2 the first offset, -1 the one behind the last, else that of the first record not before it."""
        patience = time.monotonic() + TIMEOUT_S / 3
        while True:
            answer = self.ask(2, 1, struct.pack(">ii", -1, 1) + text(topic) + struct.pack(">iiq", 1, partition, stamp))
            answer.take("i"), answer.text(), answer.take("i")
            _, error, _, offset = answer.take("ihqq")
            if error == 0:
                return offset
            if error not in NOT_YET or time.monotonic() > patience:
                raise Failed(f"ListOffsets of {topic}-{partition}: error {error}")
            time.sleep(0.1)

    def fetch(self, topic, partition, offset):
        """Batches from the one with `offset` on."""
        answer = self.ask(
            1,
            4,
            struct.pack(">iiiibi", -1, 500, 1, 1 << 25, 0, 1)
            + text(topic)
            + struct.pack(">iiqi", 1, partition, offset, 1 << 23),
        )
        answer.take("ii"), answer.text(), answer.take("i")
        _, error, _, _ = answer.take("ihqq")
        for _ in range(answer.take("i")):
            answer.take("qq")
        if error != 0:
            raise Failed(f"Fetch of {topic}-{partition} at {offset}: error {error}")
        data = answer.bytes() or b""
        batches, at = [], 0
        while at + 12 <= len(data):
            size = struct.unpack_from(">i", data, at + 8)[0] + 12
            if at + size > len(data):
                break
            batches.append(Batch(data[at : at + size]))
            at += size
        return batches

    def batches(self, topic, partition, start, end):
        while start < end:
            found = self.fetch(topic, partition, start)
            if not found:
                raise Failed(f"{topic}-{partition}: nothing to read at offset {start}, though it ends at {end}")
            for batch in found:
                if batch.base + batch.last_delta >= start:
                    yield batch
                    start = batch.base + batch.last_delta + 1

    def produce(self, topic, partition, batch):
        """(error, offset)"""
        answer = self.ask(
            0,
            3,
            struct.pack(">hhii", -1, -1, 30000, 1)
            + text(topic)
            + struct.pack(">iii", 1, partition, len(batch))
            + batch,
        )
        answer.take("i"), answer.text(), answer.take("i")
        _, error, offset, _ = answer.take("ihqq")
        return error, offset

    def configs(self, kind, name):
        """{key: {value, read_only, source, type, synonyms, documentation}}; kind: 2 topic, 4 node."""
        answer = self.ask(32, 3, struct.pack(">ib", 1, kind) + text(name) + struct.pack(">ibb", -1, 1, 1))
        answer.take("ii")
        error = answer.take("h")
        answer.text(), answer.take("b"), answer.text()
        if error != 0:
            raise Failed(f"DescribeConfigs of {name}: error {error}")
        found = {}
        for _ in range(answer.take("i")):
            key, value = answer.text(), answer.text()
            read_only, source, _ = answer.take("bbb")
            synonyms = [(answer.text(), answer.text(), answer.take("b")) for _ in range(answer.take("i"))]
            kind_of_value = answer.take("b")
            found[key] = {
                "value": value,
                "read_only": bool(read_only),
                "source": source,
                "type": kind_of_value,
                "synonyms": [synonym[0] for synonym in synonyms],
                "documentation": answer.text(),
            }
        return found


# A form names the fields of a message: b h H i q numbers as for `struct`, s string, y bytes, u UUID, <x> array of x,
# [...] array of structures, (...) structure, {...} structure or None. A structure is a list of its fields' values.

Form = list[Any]


@functools.cache
def parse(form: str) -> Form:
    stack: list[Form] = [[]]
    for letter in form.replace(" ", ""):
        if letter in "<[({":
            stack.append([letter])
        elif letter in ">])}":
            kind, *fields = stack.pop()
            stack[-1].append((kind, fields))
        else:
            stack[-1].append(letter)
    return stack[0]


def encode(field: Any, value: Any, flexible: bool) -> bytes:
    def length(form: str) -> bytes:
        size = -1 if value is None else len(value)
        if not flexible:
            return struct.pack(form, size)
        return bytes([size + 1]) if size < 127 else bytes([size + 1 & 127 | 128, size + 1 >> 7])

    if field in ("s", "y"):
        value = value.encode() if isinstance(value, str) else value
        return length(">h" if field == "s" else ">i") + (value or b"")
    if isinstance(field, str):
        return bytes.fromhex(value) if field == "u" else struct.pack(">" + field, value)
    kind, fields = field
    if kind == "{":
        return b"\xff" if value is None else b"\1" + encode(("(", fields), value, flexible)
    if kind == "(":
        return b"".join(encode(*pair, flexible) for pair in zip(fields, value, strict=True)) + b"\0" * flexible
    member = fields[0] if kind == "<" else ("(", fields)
    return length(">i") + b"".join(encode(member, each, flexible) for each in value or ())


def unsigned(data: io.BytesIO) -> int:
    (byte,) = data.read(1)
    return byte if byte < 128 else byte & 127 | unsigned(data) << 7


def decode(field: Any, data: io.BytesIO, flexible: bool) -> Any:
    def number(form: str) -> int:
        return int(struct.unpack(">" + form, data.read(struct.calcsize(form)))[0])

    def length(form: str) -> int:
        return unsigned(data) - 1 if flexible else number(form)

    if field in ("s", "y"):
        size = length("h" if field == "s" else "i")
        return None if size < 0 else data.read(size).decode() if field == "s" else data.read(size)
    if isinstance(field, str):
        return data.read(16).hex() if field == "u" else number(field)
    kind, fields = field
    if kind == "{" and number("b") < 0:
        return None
    if kind in "{(":
        values = [decode(each, data, flexible) for each in fields]
        for _ in range(unsigned(data) if flexible else 0):  # tagged fields
            unsigned(data)
            data.read(unsigned(data))
        return values
    member, size = fields[0] if kind == "<" else ("(", fields), length("i")
    return None if size < 0 else [decode(member, data, flexible) for _ in range(size)]


TASKS, STREAMS_TOPICS = "[s<i>]", "[sih[ss]]"
# Key, version, whether that is a flexible one, request, response.
REQUESTS = {
    "Produce": (0, 7, False, "shi[s[iy]]", "[s[ihqqq]]i"),
    "Produce 12": (0, 12, True, "shi[s[iy]]", "[s[ihqqq[is]s]]i"),
    "Fetch": (1, 11, False, "iiiibii[s[iiqqi]][s<i>]s", "ihi[s[ihqqq[qq]iy]]"),
    "ListOffsets": (2, 2, False, "ib[s[iq]]", "i[s[ihqq]]"),
    "Metadata": (3, 7, False, "[s]b", "i[isis]si[hsb[hiii<i><i><i>]]"),
    "OffsetCommit": (8, 7, False, "siss[s[iqis]]", "i[s[ih]]"),
    "OffsetCommit 9": (8, 9, True, "siss[s[iqis]]", "i[s[ih]]"),
    "OffsetFetch": (9, 5, False, "s[s<i>]", "i[s[iqish]]h"),
    "FindCoordinator": (10, 2, False, "sb", "ihsisi"),
    "JoinGroup": (11, 5, False, "siisss[sy]", "ihisss[ssy]"),
    "Heartbeat": (12, 3, False, "siss", "ih"),
    "SyncGroup": (14, 3, False, "siss[sy]", "ihy"),
    "DescribeGroups": (15, 4, False, "<s>b", "i[hssss[ssssyy]i]"),
    "SaslHandshake": (17, 1, False, "s", "h<s>"),
    "CreateTopics": (19, 4, False, "[sih[i<i>][ss]]ib", "i[shs]"),
    "InitProducerId": (22, 1, False, "si", "ihqh"),
    "InitProducerId 3": (22, 3, True, "siqh", "ihqh"),
    "OffsetForLeaderEpoch": (23, 3, False, "i[s[iii]]", "i[s[hiiq]]"),
    "AddPartitionsToTxn": (24, 1, False, "sqh[s<i>]", "i[s[ih]]"),
    "AddOffsetsToTxn": (25, 1, False, "sqhs", "ih"),
    "EndTxn": (26, 1, False, "sqhb", "ih"),
    "EndTxn 5": (26, 5, True, "sqhb", "ihqh"),
    "TxnOffsetCommit": (28, 2, False, "ssqh[s[iqis]]", "i[s[ih]]"),
    "DescribeConfigs": (32, 1, False, "[bs<s>]b", "i[hsbs[ssbbb[ssb]]]"),
    "AlterReplicaLogDirs": (34, 1, False, "[s[s<i>]]", "i[s[ih]]"),
    "SaslAuthenticate": (36, 1, False, "y", "hsyq"),
    "DescribeTransactions": (65, 0, True, "<s>", "i[hssiqqh[s<i>]]"),
    "ConsumerGroupHeartbeat": (68, 1, True, "ssissi<s>ss[u<i>]", "ihssii{[u<i>]}"),
    "ConsumerGroupDescribe": (69, 0, True, "<s>b", "i[hsssiis[sssiss<s>s([us<i>])([us<i>])]i]"),
    "StreamsGroupHeartbeat": (
        88, 0, True,
        f"ssiissi {{i[s<s><s>{STREAMS_TOPICS}<s>{STREAMS_TOPICS}[<h><h><h>]]}} {TASKS * 3} s{{sH}}[ss][siq][siq]b",
        f"ihssiiii[bs] {TASKS * 3} i[(sH){TASKS * 2}]"),
    "StreamsGroupDescribe": (
        89, 0, True, "<s>b",
        f"i[hsssii {{i[s<s><s>{STREAMS_TOPICS * 2}]}} [sissssis{{sH}}[ss][siq][siq]({TASKS * 3})({TASKS * 3})b] i]"),
}  # fmt: skip


def request(connection: Client, name: str, *values: Any) -> list[Any]:
    key, version, flexible, question, answer = REQUESTS[name]
    body = b"\0" * flexible + encode(("(", parse(question)), values, flexible)
    reader = connection.ask(key, version, body)
    data = io.BytesIO(reader.data[reader.at :])
    decode(("(", []), data, flexible)  # the header's tagged fields
    return list(decode(("(", parse(answer)), data, flexible))


def sign_in(connection: Client, mechanism: str, user: str, password: str) -> bool:
    judge(request(connection, "SaslHandshake", mechanism)[0], f"SaslHandshake for {mechanism}")
    if mechanism == "PLAIN":
        return bool(request(connection, "SaslAuthenticate", f"\0{user}\0{password}")[0] == 0)
    digest = "sha" + mechanism[-3:]
    first = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={secrets.token_hex(12)}"
    error, _, challenge, _ = request(connection, "SaslAuthenticate", "n,," + first)
    if error != 0:
        return False
    told = dict(part.split("=", 1) for part in challenge.decode().split(","))
    salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(told["s"]), int(told["i"]))
    key, last = hmac.digest(salted, b"Client Key", digest), f"c=biws,r={told['r']}"
    exchange = f"{first},{challenge.decode()},{last}".encode()
    signature = hmac.digest(hashlib.new(digest, key).digest(), exchange, digest)
    proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True))).decode()
    error, _, outcome, _ = request(connection, "SaslAuthenticate", f"{last},p={proof}")
    servers = hmac.digest(hmac.digest(salted, b"Server Key", digest), exchange, digest)
    return bool(error == 0 and outcome == b"v=" + base64.b64encode(servers))


def plain_error(answer: list[Any]) -> int:
    return int(answer[1])


def first_error(answer: list[Any]) -> int:
    """Of the first group or transaction that is described."""
    return int(answer[1][0][0])


def partition_error(answer: list[Any]) -> int:
    return next((error for _, partitions in answer[1] for _, error in partitions if error != 0), 0)
