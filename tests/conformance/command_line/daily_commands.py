"""Keys, last records, filters, profiles and seeks. Each test gets the `Records` of record_commands.py."""
import json
import os
import subprocess
import zlib

import clients
from cluster import MILLRACE, await_equal
from suite import HANG_SECONDS, expect, expect_in

KEYS = [f'customer-{n}' for n in range(30)]


def partitioners_agree_with_librdkafka(records):
    login = records.words()[1:]
    for name in ('murmur2', 'consistent', 'fnv1a', 'murmur2_random', 'consistent_random', 'fnv1a_random'):
        text = ''.join(f'{key}:v\n' for key in KEYS) + ('' if 'random' in name else 'no key\n')
        options = ('-K', ':', '-X', 'partitioner=' + name)
        records.topic(name, partitions=7)
        subprocess.run([clients.needs('kcat', 'kcat'), *login, '-P', '-t', name, *options], input=text, text=True,
                       check=True, timeout=HANG_SECONDS)
        expect(f'{name} warns', False, 'warning' in records.call('produce', name, *options, text=text).stderr)
        places = {(row['key'], row['partition']) for row in records.read(name, '--json')[0]}
        expect(f'places of {name}', text.count('\n'), len(places))
    expect_in('error', 'consistent_random', records.call('produce', 'fnv1a', '-X', 'partitioner=crc', code=2).stderr)


def keys_join_their_earlier_records(records):
    def errors(topic, *words, text='v', **login):
        return records.call('produce', topic, *words, text=text, **login).stderr

    def expect_placed_by_crc():
        expect('misplaced keys', [], [row for row in records.read('crc', '--json')[0] if row['key'] != 'foobar'
                                      and row['partition'] != zlib.crc32(row['key'].encode()) % 6])

    records.topic('crc', *({'key': key, 'value': 1, 'partition': zlib.crc32(key.encode()) % 6} for key in KEYS),
                  partitions=6)
    tombstones = ''.join(key + ':\n' for key in KEYS)
    expect('a warning', False, 'warning' in errors('crc', '-K', ':', '-Z', text=tombstones + 'foobar:new'))
    expect_placed_by_crc()
    expect_in('a named partitioner', 'puts it in partition 5', errors('crc', '-k', 'foobar', '-Xpartitioner=murmur2'))
    expect_in('quotes', 'in quotes instead of plain text', errors('crc', '-k', '"ann"'))
    for copies in (70, 1):
        errors('crc', '-K', ':', '-Z', text=tombstones * copies)
    expect_placed_by_crc()
    expect('fetches without the check', False, 'Fetch' in errors('crc', '-k', 'ann', '--trace', '--no-key-check'))
    records.topic('objects', {'key': '{"id":5}', 'value': 1})
    expect('JSON keys', [False, True, True], ['blanks or quotes' in errors('objects', '-Z', '-K|', text=key + '|')
                                              for key in ('{"id":-12}', '{"id": 5}', '{"id":"5"}')])
    records.topic('bulky', *({'key': 'k', 'value': 'v' * 300000, 'partition': n} for n in range(4)), partitions=4)
    records.call('quota', 'set', 'client-id:slow', 'fetch=100B/s')  # must not hold up the record for an hour
    fetches = errors('bulky', '-k', 'k', '--trace', '-Xclient.id=slow').count('Fetch')
    expect(f'{fetches} fetches of large batches that fit no partitioner are few', True, fetches <= 2)

    records.topic('custom', *({'key': key, 'value': 1, 'partition': 0} for key in KEYS), partitions=6)
    expect('a named partition warns', False, 'warning' in errors('custom', '-k', 'new', '-p', '1'))
    errors('custom', '-K', ':', '-Z', text=tombstones)
    expect('partitions of the tombstones', {0},
           {row['partition'] for row in records.read('custom', '--json')[0] if row['payload'] is None})
    expect_in('a known key', 'records are in partition 0', errors('custom', '-k', KEYS[0], '-p', '1'))
    expect_in('an unknown key', 'no single known partitioner', errors('custom', '-k', 'newer'))
    for topic, key, form in (('longs', 'AAAAAAAAACo=', 'an 8-byte integer'), ('framed', 'AAAAAAQCYQ==', 'schema 4')):
        records.topic(topic, {'key': {'base64': key}, 'value': 1})
        expect_in('encoding', 'plain text instead of ' + form, errors(topic, '-k', '42'))

    login = {'user': 'writer', 'password': 'writer-hidden-1'}
    records.cluster.set_password(**login)
    records.call('acl', 'add', 'writer', 'Write', 'topic:crc')
    expect('fetches without the right', False, 'Fetch' in errors('crc', '-k', 'ann', '--trace', **login))


def last_records_are_counted(records):
    records.topic('tail')
    for n in range(12):
        records.transact(f'tail-{n}', str(n).encode(), n in (0, 1, 2, 8, 9), 'tail')
    records.call('produce', 'tail', text='12\n13\n')
    committed = [0, 1, 2, 8, 9, 12, 13]
    await_equal('all markers', committed, lambda: records.read('tail')[0])
    for count in range(1, 9):
        for words in ((), ('-X', 'max.partition.fetch.bytes=1')):
            expect(f'the last {count}', committed[-count:], records.read('tail', '--from', f'-{count}', *words)[0])
    expect('with aborted ones', [9, 10, 11, 12, 13],
           records.read('tail', '--from', '-5', '--uncommitted', '-f', '%s\\n')[0])
    records.topic('tails', *({'value': n, 'partition': n % 40} for n in range(120)), partitions=40)
    expect('many partitions', list(range(40, 120)), sorted(records.read('tails', '--from', '-2')[0]))


def filters_tell_what_they_may_miss(records):
    records.topic('people', {'value': {'country': 'CH'}}, {'value': {}})
    found, errors = records.read('people', '--where', 'country in (CH, de)')
    expect('records', [{'country': 'CH'}], found)
    expect_in('warning', 'some records lack the field country', errors)
    expect_in('warning', 'equalled the text "de"', errors)


def times_of_debezium_stay_numbers(records):
    day = {'type': 'int', 'connect.name': 'io.debezium.time.Date'}
    schema = records.folder / 'days.avsc'
    schema.write_text(json.dumps({'type': 'record', 'name': 'R', 'fields': [{'name': n, 'type': day} for n in 'ab']}))
    records.topic('days', {'value': '\2\4'}, {'value': '\6\6'})
    for where in ('a = 1', 'a = 1970-01-02', 'a = 1 and b < 1970-01-04'):
        expect(where, [{'a': 1, 'b': 2}], records.read('days', '--schema', str(schema), '--where', where)[0])


def a_change_names_the_selected_profile(records):
    def errors(*words):
        return subprocess.run([MILLRACE, *words], env={'HOME': str(records.folder), 'PATH': os.defpath}, input='1',
                              cwd=records.folder, capture_output=True, text=True, timeout=HANG_SECONDS,
                              check=False).stderr

    errors(*records.words('profile', 'add', 'prod')[1:])
    errors('profile', 'use', 'prod')
    for line, count in (('topic create named -r 1', 1), ('produce named', 1), ('consume named -c 1 -G named', 1),
                        ('topic delete named', 2), ('consume named -e', 0), ('topic ls', 0), ('version', 0),
                        ('topic grow named -p 9 --dry-run', 0), ('--profile prod produce named', 0)):
        expect(f'mentions by {line}', count, errors(*line.split()).count('the profile prod'))


def seeks_shift_and_copy(records):
    def seek(line, code=0):
        return records.call('group', 'seek', *line.split(), '--yes', code=code).stderr

    def offsets(group):
        shown = records.call('group', 'seek', group, 'left', 'right', '--to', '0', '--dry-run', '-o', 'json').stdout
        return [row['from'] for row in json.loads(shown)['partitions']]

    for topic in ('left', 'right'):
        records.topic(topic, *({'value': n, 'partition': n % 2} for n in range(20)), partitions=2)
    seek('old right left right --to 5 -p 0')
    expect_in('warning', 'no offset in 1 of the partitions of left', seek('new --copy-from old'))
    seek('new --all-topics --shift -0')
    expect('a copy', [5, -1, 5, -1], offsets('new'))
    seek('old --all-topics --to 7')
    expect_in('a replay', 'old would read 12 records again', seek('old --all-topics --shift -3 --dry-run'))
    expect_in('a replay', 'it will read 12 records again', seek('old --all-topics --shift -3'))
    expect_in('both directions', 'would skip 2 unread records and read 1 record again',
              seek('old left --offsets 0=6,1=3 --dry-run'))
    expect_in('warning', 'beyond the end', seek('old right -p 1 --shift 99'))
    seek('new right --copy-from old')
    expect('both groups', ([4, 4, 4, 10], [5, -1, 4, 10]), (offsets('old'), offsets('new')))
    for line in ('old --to 0', 'old left', 'old left --all-topics --to 0', 'old left --to 0 --shift 1',
                 'old left --shift x'):
        seek(line, 2)
    for line in ('old --copy-from nobody', 'old left --copy-from nobody', 'nobody --all-topics --to 0',
                 'nobody left --shift 1', 'old --all-topics --to 0 -p 2'):
        seek(line, 1)
    expect('after the refusals', [4, 4, 4, 10], offsets('old'))
    seek('narrow left --to 0')
    expect_in('warning', 'no offsets in these partitions of right', seek('narrow right --to 1h'))
    records.call('queue', 'create', 'chores', '-p', '1')
    records.call('produce', 'chores', text='1\n2\n3\n')
    records.call('queue', 'seek', 'chores', '--shift', '2', '--yes')
    expect_in('a replay of a queue', 'would read at least 2 records again', seek('chores chores --to 0 --dry-run'))
    seek('other-chores --copy-from chores', 1)
    seek('chores --copy-from old')
    expect('a share group', [4, 4, 4, 10], offsets('chores'))
    expect('the queue', [3], records.read('chores', '--queue', '-c', '1')[0])


def a_seek_takes_its_offsets_from_a_file(records):
    def seek(text, *words, code=0):
        return records.call('group', 'seek', 'filed', '--from-file', '-', *words, '--yes', text=text, code=code).stderr

    def offsets():
        shown = records.call('group', 'seek', 'filed', 'east', 'west', '--to', '0', '--dry-run', '-o', 'json').stdout
        return [row['from'] for row in json.loads(shown)['partitions']]

    for topic in ('east', 'west'):
        records.topic(topic, *({'value': n, 'partition': n % 2} for n in range(20)), partitions=2)
    seek('west,1,7\neast,0,10\n')
    expect('by topic', [10, -1, -1, 7], offsets())
    saved = '\ufeffGroup;Topic;Partition;Offset\r\nfiled;east;1;3\r\nother;east;0;1\r\n'
    expect_in('other groups', '1 row of other groups', seek(saved))
    expect('by group', [10, 3, -1, 7], offsets())
    for row, cause in (('west,0,11', 'line 2: the offset 11 is beyond the end of west-0, which is 10'),
                       ('west,2,0', 'line 2: west has no partition 2'), ('north,0,0', 'names that topic in line 2'),
                       ('west,0,1E+11', 'line 2: a spreadsheet has rounded')):
        expect_in(row, cause, seek(f'east,0,0\n{row}\n', code=1))
    for words in (('east',), ('-p', '0'), ('--to', '0')):
        seek('east,0,0\n', *words, code=2)
    expect_in('no file', 'cannot read absent.csv',
              records.call('group', 'seek', 'filed', '--from-file', 'absent.csv', '--yes', code=1).stderr)
    expect('after the refusals', [10, 3, -1, 7], offsets())


TESTS = (partitioners_agree_with_librdkafka, keys_join_their_earlier_records, last_records_are_counted,
         filters_tell_what_they_may_miss, a_change_names_the_selected_profile, seeks_shift_and_copy,
         a_seek_takes_its_offsets_from_a_file,
         times_of_debezium_stay_numbers)
