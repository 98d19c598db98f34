"""The command and the HTTP API use the same words for changes of settings and for states. Part of http_api."""
import json
import os
import pty
import subprocess

from cluster import MILLRACE, wait_until
from suite import HANG_SECONDS, expect, expect_in


def attempt(world, line, answer=None, text=''):
    """Returns the exit code, standard output and standard error. With an answer, the command runs on a terminal."""
    words = [MILLRACE, '-b', world.bootstrap, *line.split()]
    if answer is None:
        done = subprocess.run(words, input=text, capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
        return done.returncode, done.stdout, done.stderr
    outer, inner = pty.openpty()
    with open(outer, 'r+b', buffering=0) as terminal, open(inner, 'r+b', buffering=0) as device:
        terminal.write(answer.encode() + b'\n')
        done = subprocess.run(words, stdin=device, stderr=device, timeout=HANG_SECONDS, check=False)
        os.set_blocking(outer, False)
        return done.returncode, '', terminal.read().decode()


def changes_say_what_they_delete(world):
    def preview(setting):
        return json.loads(world.run('topic', 'set', 'aged', setting, '--dry-run', '-o', 'json'))

    expect_in('a new topic', 'retention.ms: no limit', attempt(world, 'topic create aged -c retention.ms=-1')[2])
    attempt(world, 'topic create unused')
    for setting in ('retention.ms=1h', 'retention.bytes=1MiB', 'cleanup.policy=compact'):
        expect(f'a script that sets {setting} on an empty topic', 0, attempt(world, f'topic set unused {setting}')[0])
    world.api.must('DELETE', '/topics/unused')
    records = '{"value": "old", "timestamp": "2020-01-01T00:00"}\n' * 3
    expect('notes about the zone', 1, attempt(world, 'produce aged -J', text=records)[2].count('read as UTC'))
    attempt(world, 'produce aged', text='new\n')
    expect_in('a start time', 'read as UTC', attempt(world, 'consume aged -e --from 2020-01-01')[2])
    expect_in('a reset', 'read as UTC', attempt(world, 'group seek aged aged --to 2020-01-01 --dry-run')[2])
    wait_until('the estimate', HANG_SECONDS, lambda: preview('retention.ms=7').get('estimated_deleted_records') == 4)
    expect('imported records that are a day old', 0, preview('retention.ms=1d')['estimated_deleted_records'])
    for key, value in (('retention.ms', '1d'), ('retention.bytes', '0'), ('cleanup.policy', 'compact')):
        def agree(key=key, value=value):
            said = preview(f'{key}={value}')
            shown = world.api.must('PATCH', '/topics/aged/settings', {'settings': {key: value}, 'validate_only': True})
            return (said['changes'], said['warning']) == (shown['changes'], shown['warning'])

        wait_until(f'one preview of {key}', HANG_SECONDS, agree)
    code, _, said = attempt(world, 'topic set aged retention.ms=7', answer='n')
    expect('a declined change', (1, True), (code, 'Continue?' in said))
    expect('the value after it', '-1', preview('retention.ms=7')['changes'][0]['old_value'])
    code, output, said = attempt(world, 'config unset topic aged retention.ms')
    expect('a script without --yes', (1, '', True), (code, output, 'add --yes' in said))
    for line in ('topic set aged retention.ms=7', 'config set topic aged cleanup.policy=compact',
                 'config set cluster log.retention.ms=7', 'config set node 1 log.retention.bytes=1'):
        expect(line, 1, attempt(world, line)[0])
    expect('the value after them', '-1', preview('retention.ms=7')['changes'][0]['old_value'])
    code, output, said = attempt(world, 'config unset topic aged retention.ms --yes')
    expect('a script with --yes', (0, ''), (code, output))
    expect_in('both values', 'retention.ms: no limit -> 7 days (default)', said)
    expect('an accepted change', 0, attempt(world, 'topic set aged retention.ms=7', answer='y')[0])
    wait_until('its value', HANG_SECONDS, lambda: preview('retention.ms=1d')['changes'][0]['old_value'] == '7')
    expect_in('a default', '7 days (default) -> 7 ms',
              attempt(world, 'config set cluster log.retention.ms=7 --dry-run')[2])
    for line in ('topic delete __consumer_offsets', 'topic trim __consumer_offsets --before end',
                 'topic set __consumer_offsets cleanup.policy=delete --dry-run'):
        expect_in(line, 'committed offsets', attempt(world, line)[2])
    expect_in('the console', 'committed offsets', world.api.get('/topics/__consumer_offsets')['deletion_warning'])
    world.api.must('DELETE', '/topics/aged')


def a_working_node_is_online_everywhere(world):
    expect('the API', ['online'] * 3, world.api.column('/nodes', 'state'))
    expect('node ls', 3, world.run('node', 'ls').count(' online '))
    expect_in('status', 'Nodes         3 of 3 online', attempt(world, 'status')[1])
    wait_until('balance status', HANG_SECONDS, lambda: world.run('balance', 'status').count(' online ') == 3)
