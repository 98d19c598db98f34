#!/usr/bin/env python3
"""Moves a `_schemas` from Karapace to the built-in registry and back. Karapace has no package, so this is not in CI.

    PYTHONPATH=tests/conformance tests/conformance/record_schemas/registry_karapace.py COMMAND...

COMMAND starts Karapace, for example: karapace/bin/python -m karapace
"""
import contextlib
import os
import subprocess
import sys
import urllib.parse

from cluster import UP_SECONDS, wait_until
from ports import free_port
from registry_access import EVOLUTION, FORMATS, copy_schemas
from registry_cluster import Client, Error, RegistryCluster, record
from serializers import python_client
from suite import BUILD, HANG_SECONDS, Failure, command, expect

# Karapace has no GUIDs, and no references in JSON Schema. It confuses schemas of two types that have one text.
FOR_KARAPACE = (('client.py', 'registries.header_schema_id_serializer', 'registries.prefix_schema_id_serializer'),
                ('client.py', 'subject, 1)]', "subject, 1)] if kind != 'JSON' else []"),
                ('client.py', '{"type": "string"}', '{"type": "string", "minLength": 1}'),
                ('order.json', '"$ref": "address.json"', '"type": "object"'))
# Karapace finds a map in a descriptor incompatible with the same map in a text, as other registries store it.
NO_MAP = (('order.proto', 'map<string, sint32>', 'message Counts { sint32 a = 1; } Counts'),)


@contextlib.contextmanager
def karapace(words, cluster):
    """Yields a client of a Karapace that has read the cluster's `_schemas` and is its primary."""
    api, log = Client(free_port()), cluster.local / 'karapace.log'
    settings = {'BOOTSTRAP_URI': cluster.profile('bootstrap'), 'HOST': '127.0.0.1', 'PORT': str(api.port),
                'ADVERTISED_HOSTNAME': '127.0.0.1', 'KARAPACE_REGISTRY': 'true', 'LOG_LEVEL': 'WARNING',
                'STATSD_HOST': '127.0.0.1', 'STATSD_PORT': str(free_port()),
                'WAITING_TIME_BEFORE_ACTING_AS_MASTER_MS': '500'}

    def is_ready():
        if process.poll() is not None:
            raise Failure(f'Karapace has ended: {log.read_text()[-2000:]}')
        with contextlib.suppress(OSError):
            return api.exchange('GET /master_available')[1].get('master_available') and api.status('GET /config') == 200

    with log.open('a') as output, subprocess.Popen(words, stdout=output, stderr=output, env=os.environ | {
            f'KARAPACE_{name}': value for name, value in settings.items()}) as process:
        try:
            wait_until('Karapace to be ready', UP_SECONDS, is_ready)
            yield api
        finally:
            process.terminate()


def contents(api):
    """Each subject's level, and its versions with their ids, types and references."""
    found = {}
    for name in api.ask('GET /subjects'):
        subject = urllib.parse.quote(name, safe='')
        rows = [api.ask(f'GET /subjects/{subject}/versions/{n}') for n in api.ask(f'GET /subjects/{subject}/versions')]
        found[name] = (api.ask(f'GET /config/{subject}?defaultToGlobal=true')['compatibilityLevel'],
                       [(row['version'], row['id'], row.get('schemaType', 'AVRO'), row.get('references') or [])
                        for row in rows])
    return found, sorted(api.ask('GET /subjects?deleted=true'))


def change(api, name):
    """Leaves every kind of record in `_schemas`. Returns the new ids."""
    ids = [api.register(f'{name}-{tail}', record(name + tail, field))
           for tail in ('some', 'soft', 'hard') for field in ('a?', 'b?', 'c?')]
    for tail in ('some', 'soft'):
        api.ask(f'PUT /config/{name}-{tail}', {'compatibility': 'FULL'})
    for tail in ('some/versions/1', 'some/versions/1?permanent=true', 'some/versions/2', 'soft', 'hard',
                 'hard?permanent=true'):
        api.ask(f'DELETE /subjects/{name}-{tail}')
    return ids


def move_in_and_out(words, cluster):
    old = copy_schemas(cluster.local / 'old', FOR_KARAPACE)
    new = copy_schemas(cluster.local / 'new', FOR_KARAPACE + EVOLUTION)
    plain = copy_schemas(cluster.local / 'plain', FOR_KARAPACE + NO_MAP)
    ours = cluster.client()

    def serializers(api, folder, name='t'):
        # Karapace fails to return a Protobuf schema with references as a descriptor, which the reader asks for.
        for action, url in (('write', api.url), ('read', ours.url)):
            command([*python_client(), action, cluster.profile('bootstrap'), url, name], HANG_SECONDS, cwd=folder)

    cluster.run('topic', 'create', *(f'{name}-{kind}' for name in 'tu' for kind in FORMATS), '-p', '1')
    with karapace(words, cluster) as theirs:
        serializers(theirs, old)
        ids, before = change(theirs, 'first'), contents(theirs)
        ours.check(('POST /subjects/new/versions', record(), Error(42205)))
    cluster.adopt()
    serializers(ours, old)
    expect('the contents after the adoption, and the same producers', before, contents(ours))
    serializers(ours, new)
    serializers(ours, plain, 'u')
    ids += change(ours, 'second')
    ours.check(('DELETE /subjects/first-soft?permanent=true', [1, 2, 3]), ('DELETE /config/first-some', {}),
               ('PUT /config/t-avro-key', {'normalize': True}, {}), ('PUT /mode/t-avro-key', {'mode': 'READWRITE'}, {}),
               ('PUT /config', {'compatibility': 'BACKWARD_TRANSITIVE'}, {}),
               ('POST /subjects/second-soft/versions', record('secondsoft', 'a?'), {'version': 4}),
               *((f'GET /subjects/t-{kind}-value/versions', [1, 2]) for kind in FORMATS))
    before = contents(ours)
    cluster.release()
    with karapace(words, cluster) as theirs:
        expect('the contents after the release', before, contents(theirs))
        for row in ours.ask('GET /schemas'):
            served = theirs.ask(f'GET /schemas/ids/{row["id"]}')
            ours.check((f'POST /subjects/{row["subject"]}', served, {'id': row['id']}))
        serializers(theirs, old)
        expect('the contents after the same producers', before, contents(theirs))
        serializers(theirs, plain, 'u')
        ids += change(theirs, 'third')
        expect('the contents at the end', contents(theirs), contents(ours))
    expect('the ids are distinct', sorted(set(ids)), ids)


def main():
    if len(sys.argv) < 2 or sys.argv[1].startswith('-'):
        sys.exit(__doc__)
    os.makedirs(BUILD, exist_ok=True)
    with RegistryCluster() as cluster:
        cluster.launch(1, '--set=group.initial.rebalance.delay.ms=0')
        move_in_and_out(sys.argv[1:], cluster)
    print('1 passed, 0 failed')


if __name__ == '__main__':
    main()
