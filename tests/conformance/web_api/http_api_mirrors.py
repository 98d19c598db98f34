"""Mirrors through the HTTP API: what a promotion refuses, the seal, and a forgotten writer in the API and metrics."""
import pathlib

from cluster import await_equal, wait_until
from suite import HANG_SECONDS, expect, expect_in

SETTINGS = ('--set', 'mirror.topics.interval.ms=1000')
LINK = '/mirrors/old'


def add_link(world, source):
    source.run('topic', 'create', 'moved-a', 'moved-taken', '-p', '3')
    source.run('produce', 'moved-a', '-p', '0', input='one\ntwo\n')
    world.api.must('POST', '/topics', {'name': 'moved-taken'})
    pathlib.Path(world.directory, 'links', 'old.properties').write_text(f'bootstrap.servers={source.bootstrap}\n')
    world.run('mirror', 'add', 'old', 'moved-*', '--force')
    await_equal('the ends', [2, 0, 0], lambda: world.api.column(f'{LINK}/partitions', 'end_offset'))


def refusals_change_nothing(world):
    api = world.api
    api.refuses(404, 'NOT_FOUND', 'POST', '/mirrors/other/pause', {})
    api.refuses(404, 'NOT_FOUND', 'POST', f'{LINK}/pause', {'topic': 'moved-taken'})
    api.refuses(400, 'INVALID_REQUEST', 'POST', f'{LINK}/failover', {'topic': '', 'apply': True})
    expect_in('the refusal', 'moved-taken', api.refuses(409, 'TOPIC_NOT_MIRRORED', 'POST', f'{LINK}/promote', {}))
    world.run('mirror', 'set', 'old', '--exclude', 'moved-taken')
    api.must('POST', f'{LINK}/pause', {})
    api.refuses(400, 'POLICY_VIOLATION', 'POST', f'{LINK}/promote', {})
    api.must('POST', f'{LINK}/resume', {})
    api.refuses(409, 'NOT_PROMOTED', 'POST', f'{LINK}/promote', {'timeout_ms': 1})
    expect('a preview', False, api.must('POST', f'{LINK}/failover', {})['applied'])
    await_equal('the state', ['copying'], lambda: api.column(f'{LINK}/topics', 'state'))
    expect('sealed', [False], api.column('/mirrors', 'sealed'))


def mirrors_are_promoted(world):
    source = type(world)('--nodes', '1', '--controllers', '1')
    try:
        add_link(world, source)
        refusals_change_nothing(world)
        world.api.must('POST', f'{LINK}/promote', {})
        expect('sealed', [True], world.api.column('/mirrors', 'sealed'))
        world.api.must('POST', '/topics/moved-a/messages', {'value': 'here'})
        for partition in '012':  # most of them are not led by the link's agent
            source.run('produce', 'moved-a', '-p', partition, input='forgotten\n')
        await_equal('the stranded records', 3, lambda: world.api.get(LINK)['link']['stranded_records'])
        expect_in('the remarks', 'stranded', [remark['name'] for remark in world.api.get(LINK)['remarks']])
        nodes = [world.api_of(node, 'node') for node in world.api.column('/nodes', 'id')]
        wait_until('the metric', HANG_SECONDS, lambda: any(
            b'millrace_mirror_stranded_records{link="old"} 3\n' in node.raw('GET', '/metrics')[2] for node in nodes))
        world.run('mirror', 'rm', 'old', '--yes')
    finally:
        source.stop(keep=False)
