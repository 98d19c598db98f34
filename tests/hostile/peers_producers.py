"""Idempotent producers that nobody is: ids are whatever a client writes into its batches."""
import itertools
import struct

import batch
import wire
from peers_batches import Target
from peers_crowd import READERS, SECONDS_FULL, SECONDS_SMALL, flood
from peers_frames import FEW_MIB, connect, request
from suite import Failure, expect
from trap_support import NONE

STORAGE_ERROR = 56
REMEMBERED = 1 << 18  # by each loop of a node
PRODUCER_BYTES = 256
COUNT_SMALL, COUNT_FULL = 30000, 300000
TOLD_SMALL, TOLD_FULL = 5000, 50000
TOGETHER = 500
WORD = (1 << 64) - 1


def ids_that_meet():
    """Turns back the mixing that common maps do to integers, so that the low bits of the hash of all these are zero: in
    such a map all would begin at one place."""
    for number in itertools.count(1):
        value = number << 24 & WORD
        for factor in (0x9cb4b2f8129337db, 0x4f74430c22a54005):
            value ^= value >> 33
            value = value * factor & WORD
        value ^= value >> 33
        if value <= WORD >> 1:
            yield value


def frames(topic):
    """Makes Produce requests of one record each, by producer id; encoding them one by one would be the slowest part."""
    codec = wire.Codec(wire.MESSAGES['ProduceRequest'], wire.newest('Produce'))
    data = batch.build([b'x'], producer_id=1, epoch=0, sequence=0)
    frame = request(0, codec.version, codec.put_fields(codec.message.fields, topic.produce_request({0: data}, 1)), True)
    at = frame.index(data)
    before, head, inside, tail, behind = (frame[:at], data[:17], data[21:43], data[51:], frame[at + len(data):])

    def make(producer_id):
        content = inside + struct.pack('>Q', producer_id) + tail
        return before + head + struct.pack('>I', batch.crc32c(content)) + content + behind
    return make


def error_of(answer):
    codec = wire.Codec(wire.MESSAGES['ProduceResponse'], wire.newest('Produce'))
    reader = wire.Reader(answer[5:])  # behind the correlation id and an empty list of tagged fields
    return codec.take_fields(reader, codec.message.fields)['responses'][0]['partition_responses'][0]['error_code']


def take(connection, count):
    """The errors of so many answers, counted."""
    errors = {}
    data = b''
    while count > 0:
        data += connection.recv(1 << 20) or b''
        while len(data) >= 4 and len(data) >= 4 + struct.unpack_from('>i', data)[0]:
            size = struct.unpack_from('>i', data)[0]
            error = error_of(data[4:4 + size])
            errors[error] = errors.get(error, 0) + 1
            data = data[4 + size:]
            count -= 1
    return errors


def make_up(lab, topic, count):
    """So many producers with one record each; the errors of that, counted."""
    errors = {}
    make = frames(topic)
    ids = ids_that_meet()
    with connect(lab) as connection:
        for _ in range(0, count, TOGETHER):
            connection.sendall(b''.join(make(next(ids)) for _ in range(TOGETHER)))
            for error, times in take(connection, TOGETHER).items():
                errors[error] = errors.get(error, 0) + times
    return errors


def a_list_of_many_producers_that_many_ask_for(lab):
    count = TOLD_FULL if lab.suite.full else TOLD_SMALL
    with Target(lab) as topic:
        expect('errors', {NONE: count}, make_up(lab, topic, count))
        codec = wire.Codec(wire.MESSAGES['DescribeProducersRequest'], wire.newest('DescribeProducers'))
        frame = request(codec.message.key, codec.version, codec.put_fields(codec.message.fields, {
            'topics': [{'name': topic.name, 'partition_indexes': [0]}]}), codec.flexible)
        lab.note = f'; {flood(lab, frame, SECONDS_FULL if lab.suite.full else SECONDS_SMALL)} MiB of answers'


def producers_that_somebody_makes_up_cost_a_bounded_amount(lab):
    """Each sends one record, and never comes back; their ids were chosen to be slow to find."""
    count = COUNT_FULL if lab.suite.full else COUNT_SMALL
    with Target(lab) as topic:
        errors = make_up(lab, topic, count)
        # Who is remembered is not forgotten for them.
        again = topic.produce(batch.build([b'x'], producer_id=next(ids_that_meet()), epoch=0, sequence=0))
        expect('offset of the first one, sent again', 0, again['base_offset'])
    lab.note = f'; {count} producers, {errors.get(STORAGE_ERROR, 0)} refused'
    if set(errors) - {NONE, STORAGE_ERROR} or errors.get(NONE, 0) > REMEMBERED:
        raise Failure(f'errors and how often: {errors}')


def tests(kind):
    # The last one: there is no room for new producers for five minutes.
    return [(a_list_of_many_producers_that_many_ask_for, 160 + READERS * 4),
            (producers_that_somebody_makes_up_cost_a_bounded_amount,
             REMEMBERED * PRODUCER_BYTES // (1 << 20) + FEW_MIB)] if kind == 'node' else []
