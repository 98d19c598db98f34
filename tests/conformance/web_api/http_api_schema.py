"""schemathesis sends generated requests to every operation, and compares the responses with the OpenAPI document."""
import os
import re
import subprocess
import sys

import clients
from cluster import UP_SECONDS
from http_api import World
from suite import BUILD, Failure, command

SCHEMATHESIS = 'schemathesis==4.32.5'


def schemathesis_finds_nothing(world, full):
    folder = os.path.join(BUILD, 'schemathesis')

    def fetch():
        command([sys.executable, '-m', 'venv', folder], clients.FETCH_SECONDS)
        command([os.path.join(folder, 'bin', 'pip'), 'install', '-q', SCHEMATHESIS], clients.FETCH_SECONDS)

    clients.fetched('schemathesis', SCHEMATHESIS, fetch)
    world.api.must('POST', '/topics', {'name': 'fuzzed', 'partitions': 2})
    world.api.must('POST', '/group/offsets', {'topic': 'fuzzed', 'to': 'latest', 'apply': True}, id='fuzzed')
    # Names that exist take the requests past the first 404. Deletions get arbitrary names, so these stay.
    with open(os.path.join(world.directory, 'schemathesis.toml'), 'w', encoding='utf-8') as file:
        file.write('[[operations]]\nexclude-method = "DELETE"\n'
                   'parameters = { "path.topic" = "fuzzed", "path.node" = 1, "query.id" = "fuzzed" }\n')
    done = subprocess.run(
        [os.path.join(folder, 'bin', 'schemathesis'), 'run', f'http://127.0.0.1:{world.api.port}/api/v1/openapi.json',
         '--checks', 'not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance',
         '--phases', 'coverage,fuzzing' if full else 'fuzzing', '--max-examples', '100' if full else '20',
         '--seed', os.environ.get('CONFORMANCE_SEED', '1'), '--suppress-health-check', 'all'],
        capture_output=True, text=True, timeout=10 * UP_SECONDS, cwd=world.directory, check=False)
    output = done.stdout + done.stderr
    if done.returncode != 0:
        # The output ends with pages of warnings, which would hide the requests that failed.
        found = re.search(r'(?s)= (?:ERRORS|FAILURES) =.*?(?== WARNINGS =|\Z)', output)
        raise Failure(f'schemathesis ended with {done.returncode}\n{found[0] if found else output}')
    print('    ' + re.search(r'\d+ generated.*', output)[0])


def run(suite):
    world = World()
    try:
        suite.test('no 5xx and no contradiction', schemathesis_finds_nothing, world, suite.full)
    finally:
        world.stop(keep=False)
