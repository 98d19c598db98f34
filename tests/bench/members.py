"""W16, a large group: what a thousand members cost the node, and how long they wait for each other. Ours alone, but for
the heartbeats: beside them stands what the null broker takes to answer as many small requests.
Called by run.py, which owns the processes' handling.

The members are made to cost little, since all of them run in this one process: each is a generator that yields a
request and gets the answer, or yields seconds; requests are encoded once, with a place for the generation."""
import heapq
import select
import socket
import statistics
import struct
import sys
import time

import lives
import run

sys.path.append(run.CONFORMANCE)
import wire  # noqa: E402

TOPIC = "shared"
MEMBERS = 1000
BEAT_S = 3
QUIET_S = 12
ASK_S = 0.1  # between the heartbeats of members of a consumer group that wait for partitions
EPOCH = 0x5E57C0DE  # stands where the generation goes
ERROR_AT = 8  # of an answer in old versions: correlation id, throttle time, error code


class Request:
    def __init__(self, name, version, **values):
        message = wire.MESSAGES[name + "Request"]
        codec = wire.Codec(message, version)
        data = struct.pack(">hhih", message.key, version, 1, 1) + b"m" + (b"\0" if codec.flexible else b"") + \
            codec.put_fields(message.fields, values)
        self.parts = (struct.pack(">i", len(data)) + data).split(struct.pack(">i", EPOCH))

    def at(self, epoch=0):
        return struct.pack(">i", epoch).join(self.parts)


class Crowd:
    """Members, each on a connection of its own, driven by one loop."""

    def __init__(self, members, port):
        self.members = members
        self.poll = select.epoll()
        self.by_descriptor = {}
        for member in members:
            member.socket = socket.create_connection(("127.0.0.1", port))
            member.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.poll.register(member.socket, select.EPOLLIN)
            self.by_descriptor[member.socket.fileno()] = member

    def close(self):
        for member in self.members:
            member.socket.close()
        self.poll.close()

    def go_on(self, member, answer):
        try:
            wish = member.steps.send(answer)
        except StopIteration:
            self.busy -= 1
            return
        if isinstance(wish, bytes):
            member.socket.sendall(wish)
        else:
            heapq.heappush(self.sleepers, (time.monotonic() + wish, member.number))

    def receive(self, member):
        data = member.socket.recv(1 << 20)
        if not data:
            raise RuntimeError("the node closed a connection")
        member.received += data
        if len(member.received) >= 4 + struct.unpack_from(">i", member.received)[0]:
            answer, member.received = member.received[4:], b""
            self.go_on(member, answer)

    def run(self, steps):
        """Seconds until steps(member) of all have ended."""
        began = time.monotonic()
        self.sleepers, self.busy = [], len(self.members)
        for member in self.members:
            member.steps = steps(member)
            self.go_on(member, None)
        while self.busy > 0:
            wait = max(0, self.sleepers[0][0] - time.monotonic()) if self.sleepers else None
            for descriptor, _ in self.poll.poll(wait, 256):
                self.receive(self.by_descriptor[descriptor])
            while self.sleepers and self.sleepers[0][0] <= time.monotonic():
                self.go_on(self.members[heapq.heappop(self.sleepers)[1]], None)
        return time.monotonic() - began


class Member:
    def __init__(self, number):
        self.number, self.received, self.epoch = number, b"", 0


class Null(Member):
    """Asks the null broker for something as small as a heartbeat."""
    name = "null"

    def join(self):
        self.request = Request("ApiVersions", 0).at()
        yield self.request

    def beat(self):
        yield self.request


class Classic(Member):
    """JoinGroup and SyncGroup; the leader gives each member one partition."""
    name = "classic"

    def words(self, member_id):
        names = {"group_id": self.name, "member_id": member_id}
        self.id = member_id
        self.enter = Request("JoinGroup", 5, session_timeout_ms=45000, rebalance_timeout_ms=60000,
                             protocol_type="consumer", protocols=[{"name": "range", "metadata": b"\0\0"}], **names).at()
        self.sync = Request("SyncGroup", 3, generation_id=EPOCH, **names)
        self.heartbeat = Request("Heartbeat", 3, generation_id=EPOCH, **names)

    def share(self, answer):
        """Only the leader is told of the others."""
        reader = wire.Reader(answer[4:])
        answer = wire.Codec(wire.MESSAGES["JoinGroupResponse"], 5).take_fields(
            reader, wire.MESSAGES["JoinGroupResponse"].fields)
        if not answer["members"]:
            return self.sync.at(self.epoch)
        shares = [{"member_id": member["member_id"], "assignment": struct.pack(">i", i)}
                  for i, member in enumerate(answer["members"])]
        return Request("SyncGroup", 3, group_id=self.name, member_id=self.id, generation_id=self.epoch,
                       assignments=shares).at()

    def enter_again(self):
        while True:
            answer = yield self.enter
            error, self.epoch = struct.unpack_from(">hi", answer, ERROR_AT)
            if error == 0:
                # A follower's answer ends with an empty list of members.
                request = self.sync.at(self.epoch) if answer.endswith(b"\0\0\0\0") else self.share(answer)
                answer = yield request
                if struct.unpack_from(">h", answer, ERROR_AT)[0] == 0:
                    return

    def join(self):
        self.words("")
        answer = yield self.enter
        reader = wire.Reader(answer[4:])
        message = wire.MESSAGES["JoinGroupResponse"]
        self.words(wire.Codec(message, 5).take_fields(reader, message.fields)["member_id"])
        yield from self.enter_again()

    def beat(self):
        answer = yield self.heartbeat.at(self.epoch)
        if struct.unpack_from(">h", answer, ERROR_AT)[0] != 0:
            yield from self.enter_again()


class Consumer(Member):
    """ConsumerGroupHeartbeat; the node assigns."""
    name = "consumer"
    settled = set()  # numbers of members that own just one partition

    def request(self, **more):
        return Request("ConsumerGroupHeartbeat", 1, group_id=self.name, member_epoch=EPOCH,
                       member_id=f"AAAAAAAAAAAAAAAAA{self.number:05d}", **more)

    def heard(self, answer):
        """True if it was given partitions, or lost some: then it says at once what it has."""
        if answer[9:11] != b"\0\0":
            raise RuntimeError(f"a heartbeat was refused: {answer[9:]}")
        # Behind the error: no message, the member's id, its epoch, the interval, and whether there is an assignment.
        at = 12 + answer[12]
        self.epoch = struct.unpack_from(">i", answer, at)[0]
        if answer[at + 8] == 0xff:
            return False
        message = wire.MESSAGES["ConsumerGroupHeartbeatResponse"]
        owned = wire.Codec(message, 1).take_fields(wire.Reader(answer[5:]), message.fields)["assignment"][
            "topic_partitions"]
        self.tell = self.request(topic_partitions=owned)
        (Consumer.settled.add if sum(len(topic["partitions"]) for topic in owned) == 1 else
         Consumer.settled.discard)(self.number)
        return True

    def join(self):
        """Asks often, as long as somebody has more than his share: a client would come with its next heartbeat."""
        self.heartbeat = self.request()
        changed = self.heard((yield self.request(
            rebalance_timeout_ms=60000, subscribed_topic_names=[TOPIC], server_assignor="uniform",
            topic_partitions=[]).at(0)))
        while changed or len(Consumer.settled) < MEMBERS:
            if not changed:
                yield ASK_S
            changed = self.heard((yield (self.tell if changed else self.heartbeat).at(self.epoch)))

    def beat(self):
        changed = False
        while True:
            changed = self.heard((yield (self.tell if changed else self.heartbeat).at(self.epoch)))
            if not changed:
                return

    def follow(self):
        """Until it has heard of the next assignment."""
        epoch = self.epoch
        while self.epoch == epoch:
            yield from self.beat()

    def leave(self):
        yield self.heartbeat.at(-1)


def measure_beats(crowd, pid):
    """CPU of the process, while each member sends a heartbeat every BEAT_S, evenly spread."""
    count = 0

    def live(seconds):
        def steps(member):
            nonlocal count
            yield BEAT_S * member.number / MEMBERS
            for _ in range(seconds // BEAT_S):
                yield from member.beat()
                count += 1
                yield BEAT_S
        return steps

    crowd.run(live(BEAT_S))
    count, before = 0, lives.processes(pid)["cpu_s"]
    seconds = crowd.run(live(QUIET_S))
    spent = lives.processes(pid)["cpu_s"] - before
    return {"beats_cpu_percent": 100 * spent / seconds, "beat_cpu_us": 1e6 * spent / count}


def measure(kind, port, pid):
    Consumer.settled.clear()
    crowd = Crowd([kind(number) for number in range(MEMBERS)], port)
    before = lives.processes(pid)["cpu_s"]
    result = {"stable_s": crowd.run(lambda member: member.join())}
    result["join_cpu_s"] = lives.processes(pid)["cpu_s"] - before
    result.update(measure_beats(crowd, pid))
    if kind is Consumer:
        # One goes; how long until the others, who all ask at once, have the new epoch.
        before, began, last = lives.processes(pid)["cpu_s"], time.monotonic(), crowd.members.pop()
        last.steps = last.leave()
        last.socket.sendall(last.steps.send(None))
        last.socket.recv(1 << 16)
        crowd.run(lambda member: member.follow())
        result["one_left_ms"] = 1000 * (time.monotonic() - began)
        result["one_left_cpu_ms"] = 1000 * (lives.processes(pid)["cpu_s"] - before)
        last.socket.close()
    crowd.close()
    return result


def one_left(bench, port):
    """Of a classic group. Its members send three requests each, which would take Python longer than the node."""
    told = bench.load("group", ["--bootstrap", f"127.0.0.1:{port}", "--topic", "left", "--connections", str(MEMBERS),
                                "--label", "W16-left"])
    return {"one_left_ms": statistics.median(told["one_left_ms"])}


def prepare(port):
    """The topic, and coordinators that are ready."""
    with wire.Connection(f"127.0.0.1:{port}") as connection:
        connection.ask("CreateTopics", topics=[{"name": TOPIC, "num_partitions": MEMBERS, "replication_factor": 1,
                                                "configs": []}], timeout_ms=20000)
        for name in ("classic", "consumer"):
            while connection.ask("FindCoordinator", 4, key_type=0, coordinator_keys=[name])["coordinators"][0][
                    "error_code"] != 0:
                time.sleep(0.1)
    time.sleep(1)


def large_group(bench):
    results = {}
    for kind in (Null, Classic, Consumer):
        rounds = []
        for _ in range(bench.options.starts):
            side = run.Null(bench) if kind is Null else run.Ours(bench, node_extra=[
                "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=4",
                f"group.consumer.max.size={MEMBERS + 1}"], check_ms=300000)
            try:
                side.start()
                if kind is not Null:
                    prepare(side.port)
                rounds.append(measure(kind, side.port, (side.process if kind is Null else side.node).pid))
                if kind is Classic:
                    rounds[-1].update(one_left(bench, side.port))
            finally:
                side.stop()
        results[kind.name] = {name: statistics.median(values[name] for values in rounds) for name in rounds[0]}
        print(f"W16 {kind.name}: " + ", ".join(f"{name} {value:.3g}" for name, value in results[kind.name].items()),
              flush=True)
    return results
