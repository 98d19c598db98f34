"""A real Prometheus with the configuration and the rules that `millrace generate` writes for a site.

An alert fires as soon as its condition holds, and the ranges in its expression are shorter. Thresholds are unchanged.
"""
import contextlib
import http.client
import json
import pathlib
import re
import subprocess
import time
import urllib.parse

from cluster import await_equal, wait_until
from ports import free_port
from processes import BIN
from stores import clean_environment
from suite import HANG_SECONDS, ROOT, command, expect

HOME = f'{ROOT}/build/prometheus'
INTERVAL = '1s'
MINUTE_MS = 1000  # in a range
INSTALL_SECONDS = 900
# On some machines, the start time that a server of 0.5.0 reports alternates between two values.
FALSE_IN_PREVIOUS_RELEASE = {'MillraceRestarts'}


def shorten(expression):
    return re.sub(r'\b(\d+)([mh])\b', lambda found: f'{int(found[1]) * MINUTE_MS * (60 if found[2] == "h" else 1)}ms',
                  expression)


class Prometheus:
    def __init__(self, suite, site):
        def generate(what):
            return json.loads(command([f'{BIN}/millrace', 'generate', what, '-o', 'json', '-b', site.bootstrap],
                                      HANG_SECONDS, env=clean_environment()))

        command([f'{ROOT}/deploy/conda_forge.sh', HOME, 'prometheus'], INSTALL_SECONDS)
        self.site, self.port = site, free_port()
        self.rules = generate('alerts')['groups'][0]['rules']
        rules = [rule | {'expr': shorten(rule['expr']), 'for': '0s'} for rule in self.rules]
        rules += [*generate('aliases')['groups'][0]['rules'], {'record': 'evaluated', 'expr': 'min(timestamp(up))'}]
        config = generate('prometheus') | {'rule_files': ['rules.json']}
        config['global'] = {'scrape_interval': INTERVAL, 'evaluation_interval': INTERVAL}
        # A controller that is slow to tell its port gets a guessed one.
        targets = config['scrape_configs'][0]['static_configs']
        for target, server in zip(targets, site.nodes + site.controller_servers, strict=True):
            target['targets'] = [f'127.0.0.1:{server.settings["http.port"]}']
        folder = pathlib.Path(site.directory)
        (folder / 'rules.json').write_text(json.dumps({'groups': [{'name': 'all', 'rules': rules}]}))
        (folder / 'prometheus.json').write_text(json.dumps(config))
        with open(folder / 'prometheus.log', 'wb') as log:
            process = subprocess.Popen([f'{HOME}/bin/prometheus', '--config.file=prometheus.json',
                                        f'--storage.tsdb.path={suite.memory}/{site.name}-prometheus',
                                        f'--web.listen-address=127.0.0.1:{self.port}'], cwd=folder, env={}, stderr=log)
        suite.cleanup.enter_context(process)
        suite.cleanup.callback(process.kill)

    def ask(self, path, **parameters):
        """Empty while Prometheus starts."""
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', self.port, HANG_SECONDS)) as connection:
            try:
                connection.request('GET', f'/api/v1/{path}?{urllib.parse.urlencode(parameters)}')
            except ConnectionRefusedError:
                return {}
            response = connection.getresponse()
            return {} if response.status == http.client.SERVICE_UNAVAILABLE else json.load(response)['data']

    def query(self, expression):
        return self.ask('query', query=expression).get('result', [])

    def value(self, expression):
        return next((float(row['value'][1]) for row in self.query(expression)), None)

    def firing(self):
        rules = self.ask('rules')['groups'][0]['rules']
        expect('rules that fail', [], [(rule['name'], rule['lastError']) for rule in rules if rule['health'] == 'err'])
        return {rule['name'] for rule in rules if rule.get('alerts')}

    def ever_fired(self):
        return {row['metric']['alertname'] for row in self.query('max_over_time(ALERTS[1d])')}

    def await_quiet(self, since):
        """No condition holds for what all servers have reported after the time `since`."""
        wait_until('an evaluation', HANG_SECONDS,
                   lambda: self.query(f'evaluated > {since} and count(up) == {len(self.site.servers)}'))
        known = set() if self.site.programs == BIN else FALSE_IN_PREVIOUS_RELEASE
        await_equal(f'the alerts of {self.site.name}', set(), lambda: self.firing() - known)

    def await_quiet_now(self):
        self.await_quiet(time.time())
