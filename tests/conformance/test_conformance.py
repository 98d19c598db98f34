"""The parts of the conformance suite, for pytest: see run.sh."""
import importlib
import os

import pytest
from cluster import Cluster
from suite import BUILD

# The dump comes last: it reads what all the others left, and what was recovered. Short parts precede it, because
# a lane reserves its next part in advance and the lanes should end together.
PARTS = ('schemas', 'roundtrip', 'tools', 'traps', 'changes', 'groups', 'group_tools', 'group_kills', 'transactions',
         'drills', 'replicas', 'replica_tools', 'commands', 'group_commands', 'health', 'apps', 'mirrors', 'logins',
         'store_backups', 'registry', 'schema_commands', 'topic_copy', 'events',
         'topic_undelete', 'record_commands', 'validation', 'queues', 'oauth', 'secure', 'acl_commands',
         'access', 'tokens', 'quotas', 'audit', 'https', 'http_api', 'http_api_access', 'http_api_schema', 'upgrade',
         'quorum', 'restores', 'serializers', 'mirror_commands', 'mirror_switch', 'tiering',
         'operations', 'questions', 'balance', 'mirror_kafka', 'mirror_old_kafka', 'tiering_s3', 'examples', 'manual',
         'principals', 'sso', 'power_failure', 'dump')
# Every share includes these: `balance` has found a fault that nothing else did, and `dump` checks the others' logs.
ALWAYS = ('balance', 'dump')
# The steps that make a server exit with an error.
ERROR_EXITS = {'commands': ['errors_name_their_cause'], 'oauth': ['algorithms and claims']}


@pytest.fixture(scope='module')
def shared_cluster():
    os.makedirs(BUILD, exist_ok=True)
    cluster = Cluster(os.environ.get('BOOTSTRAP'), os.environ.get('CONFORMANCE_DIR'))
    yield cluster
    cluster.stop(keep=bool(os.environ.get('CONFORMANCE_KEEP')))


@pytest.mark.parts(*PARTS, always=ALWAYS)
def test_part(steps, part, shared_cluster):
    steps.full = os.environ.get('CONFORMANCE_SCALE') == 'full'
    steps.cluster = shared_cluster
    steps.error_exits = ERROR_EXITS.get(part, ())
    importlib.import_module(part).run(steps)
    if steps.item.ends_with_dump and shared_cluster.own:
        steps.part = 'dump'
        importlib.import_module('dump').run(steps)
