"""One real Prometheus for all sites, with the configuration and the rules that `millrace generate` writes.

An alert fires as soon as its condition holds, and the ranges in its expression are shorter. Thresholds are unchanged.
The critical alerts are also evaluated as they are, under names that begin with PAGE.
"""
import collections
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
JOB = 'streaming'  # not the generated name, on which nothing may depend
PAGE = 'Page'
INTERVAL = '1s'
MINUTE_MS = 1000  # in a range
INSTALL_SECONDS = 900
FALSE_IN_PREVIOUS_RELEASE = set()  # the alerts that a known fault of that release raises
# The problems whose alerts use other series than millrace_problem.
OWN_ALERTS = {'store_unusable': 'MillraceStoreUnusable', 'mirror_stopped': 'MillraceMirrorStopped',
              'mirror_stalled': 'MillraceMirrorStalled', 'mirror_stranded': 'MillraceMirrorStranded'}

Problem = collections.namedtuple('Problem', 'name unhealthy during_restart exporter sentence remedy')


def problem_table():
    """From the manual's page, which tests/references/problems.py compares with the servers' table."""
    rows = re.findall(r'(?m)^\| \[`(\w+)`\]\S* \| (.*?) \| (.*?) \| (.*?) \| (.*?) \|$',
                      pathlib.Path(ROOT, 'docs/problems.md').read_text())
    return [Problem(name, 'unhealthy' in severity, 'restart' in severity, *texts) for name, severity, *texts in rows]


def generate(*words):
    return command([f'{BIN}/millrace', 'generate', *words], HANG_SECONDS, env=clean_environment())


def generated_rules(what):
    return json.loads(generate(what, '-o', 'json'))['groups'][0]['rules']


def targets_of(site):
    """Only servers of the previous release need target labels that tell their clusters apart. The rules do not know
    the label `site`, which is for the tests' queries."""
    name = 'millrace' if site.programs == BIN else site.name
    config = json.loads(generate('prometheus', '--name', name, '-o', 'json', '-b', site.bootstrap))
    targets = config['scrape_configs'][0]['static_configs']
    # A controller that is slow to tell its port gets a guessed one.
    return [{'targets': [f'127.0.0.1:{server.settings["http.port"]}'], 'labels': target['labels'] | {'site': site.name}}
            for target, server in zip(targets, site.nodes + site.controller_servers, strict=True)]


def is_of(labels, site):
    """A site's name is part of its id, and of what stands for the id in the previous release."""
    return site.name in labels['millrace_cluster_id']


def shorten(expression):
    return re.sub(r'\b(\d+)([mh])\b', lambda found: f'{int(found[1]) * MINUTE_MS * (60 if found[2] == "h" else 1)}ms',
                  expression)


class Prometheus:
    def __init__(self, suite, sites):
        command([f'{ROOT}/deploy/conda_forge.sh', HOME, 'prometheus'], INSTALL_SECONDS)
        self.sites, self.port = sites, free_port()
        generated = generated_rules('alerts')
        self.rules = [rule for rule in generated if 'alert' in rule]
        rules = [rule for rule in generated if 'record' in rule]
        rules += [rule | {'expr': shorten(rule['expr']), 'for': '0s'} for rule in self.rules]
        rules += [rule | {'alert': PAGE + rule['alert']} for rule in self.rules
                  if rule['labels']['severity'] == 'critical']
        rules += [*generated_rules('aliases'), {'record': 'evaluated', 'expr': 'min(timestamp(up))'}]
        config = {'global': {'scrape_interval': INTERVAL, 'evaluation_interval': INTERVAL},
                  'rule_files': ['rules.json'],
                  'scrape_configs': [{'job_name': JOB,
                                      'static_configs': [target for site in sites for target in targets_of(site)]},
                                     {'job_name': 'pods', 'file_sd_configs': [{'files': ['pods.json']}]}]}
        folder = pathlib.Path(suite.directory)
        self.pods = folder / 'pods.json'
        (folder / 'rules.json').write_text(json.dumps({'groups': [{'name': 'all', 'rules': rules}]}))
        (folder / 'prometheus.json').write_text(json.dumps(config))
        with open(folder / 'prometheus.log', 'wb') as log:
            process = subprocess.Popen([f'{HOME}/bin/prometheus', '--config.file=prometheus.json',
                                        f'--storage.tsdb.path={suite.memory}/prometheus',
                                        f'--web.listen-address=127.0.0.1:{self.port}'], cwd=folder, env={}, stderr=log)
        suite.cleanup.enter_context(process)
        suite.cleanup.callback(process.kill)

    def discover_pods(self, servers, **labels):
        """Replaces the targets of a second job, as Kubernetes' discovery does when pods come and go."""
        targets = [f'127.0.0.1:{server.settings["http.port"]}' for server in servers]
        draft = self.pods.with_suffix('.new')
        draft.write_text(json.dumps([{'targets': targets, 'labels': labels}]))
        draft.replace(self.pods)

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

    def alerts(self, site):
        """The labels of the site's alerts whose conditions hold."""
        rules = self.ask('rules')['groups'][0]['rules']
        # A busy Prometheus may evaluate one instant twice, and then refuses the second value of this test's own rule.
        expect('rules that fail', [], [(rule['name'], rule['lastError']) for rule in rules
                                       if rule['health'] == 'err' and rule['name'] != 'evaluated'])
        return [alert['labels'] for rule in rules for alert in rule.get('alerts', [])
                if not rule['name'].startswith(PAGE) and is_of(alert['labels'], site)]

    def firing(self, site):
        return {labels['alertname'] for labels in self.alerts(site)}

    def ever_fired(self):
        return {row['metric']['alertname'] for row in self.query('group by (alertname) (max_over_time(ALERTS[1d]))')}

    def await_evaluation(self, since):
        """Until the rules have seen what all servers have reported after the time `since`."""
        count = sum(len(site.servers) for site in self.sites)
        wait_until('an evaluation', HANG_SECONDS,
                   lambda: self.query(f'evaluated > {since} and count(up{{job="{JOB}"}}) == {count}'))

    @contextlib.contextmanager
    def no_page(self):
        """No critical alert fires during the body, with the durations that it has in production."""
        start = time.time()
        yield
        self.await_evaluation(time.time())
        series = f'ALERTS{{alertname=~"{PAGE}.*", alertstate="firing"}}[{int(time.time() - start)}s]'
        expect('critical alerts', [], [row['metric'] for row in self.query(series)])

    def await_quiet(self, since, *sites):
        """No condition holds in the sites, by default in all, for what the servers have reported after `since`."""
        self.await_evaluation(since)
        for site in sites or self.sites:
            known = set() if site.programs == BIN else FALSE_IN_PREVIOUS_RELEASE
            await_equal(f'the alerts of {site.name}', set(), lambda site=site, known=known: self.firing(site) - known)

    def await_quiet_now(self, *sites):
        self.await_quiet(time.time(), *sites)
