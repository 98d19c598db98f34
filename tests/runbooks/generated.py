"""Clusters that `millrace generate cluster` has written, on machines with systemd, and with a store on MinIO."""
import json
import shlex
import shutil

import stores
from host import read, run, write
from ledger import ONE_IN_SYNC
from sites import NODE_SETTINGS
from suite import expect
from systemd_machines import HOME, HOST, Machine, shell

# The only edit of the generated files: fewer internal partitions, short sessions of groups, prompt retention.
EDITS = {key: value for key, value in NODE_SETTINGS.items()
         if key.startswith(('group.', 'mirror.')) or key.endswith('.num.partitions')}
EDITS['log.retention.check.interval.ms'] = 1000
# docs/clients.md recommends short timeouts, without which a client waits a minute for a dead machine.
TIMEOUTS = {'socket.timeout.ms': 3000, 'socket.connection.setup.timeout.ms': 3000}


class Network:
    """The machines of one test, and their store."""

    def __init__(self, store):
        self.store = store
        self.machines = {}  # by name, including those that are down
        self.replaced = []
        write(f'{HOME}/s3.credentials', read(store.settings['remote.storage.s3.credentials.file']))

    def add(self, *names):
        """Boots machines on which Millrace is only installed. One takes over the name of a machine that is down."""
        self.replaced += [self.machines[name] for name in names if name in self.machines]
        self.machines |= {name: Machine(name) for name in names}
        HOST.publish([(name, machine.address) for name, machine in self.machines.items()])
        for machine in HOST.containers:
            shell(f"ssh root@{machine.name} 'cat >/etc/hosts' </etc/hosts")
        for name in names:
            self.machines[name].boot()
            # In place of a public CA.
            shell(f"ssh root@{name} 'cat >>/etc/ssl/certs/ca-certificates.crt' <{self.store.home}/ca.pem")

    def cut_power(self, *names):
        """The machines keep their disks, and `boot` starts them again."""
        for name in names:
            self.machines[name].remove()

    def boot(self, *names):
        for name in names:
            self.machines[name].boot()

    def remove(self):
        """Returns the log of each machine."""
        HOST.clear()
        machines = [*self.replaced, *self.machines.values()]
        logs = {f'{machine.link}-{machine.name}': machine.log() for machine in machines}
        for machine in machines:
            run('umount', '--lazy', machine.disk)
        shutil.rmtree(HOME)
        return logs


class Site:
    """A cluster of the machines PREFIX1.example and so on, set up as in docs/installation.md. The profile `prod`
    is the default. tests/ordinary/workload.py accepts it as a site."""

    def __init__(self, network, name='prod', folder='cluster', prefix='m', size=3):
        self.network, self.name, self.folder = network, name, folder
        self.hosts = [f'{prefix}{number}.example' for number in range(1, size + 1)]
        network.add(*self.hosts)

    def start(self, *options):
        """`options` are further ones for `generate cluster`."""
        HOST.millrace('generate', 'cluster', '--dir', self.folder, '--name', self.name, *options,
                      *(f'{host}:rack-{rack}' for host, rack in zip(self.hosts, 'abcabc', strict=False)),
                      '--store', f's3://{stores.BUCKET}/{self.name}', '--store-region', stores.REGION,
                      '--store-endpoint', self.network.store.endpoint, '--store-credentials', 's3.credentials')
        edits = shlex.quote(''.join(f'{key}={value}\n' for key, value in EDITS.items()))
        shell(f'''cd {self.folder}
            for host in $(ls hosts); do
                printf %s {edits} >>hosts/$host/node.properties
                (cd hosts/$host && tar -cf - --owner=root --group=millrace --mode=640 *) |
                    ssh root@$host tar -xf - -C /etc/millrace
                [ ! -f hosts/$host/controller.properties ] || ssh root@$host systemctl enable --now millrace-controller
            done
            for host in $(ls hosts); do ssh root@$host systemctl enable --now millrace-node; done
            millrace -X @member.conf status --wait --timeout 120
            millrace -X @member.conf user create admin --password-file admin.password''')
        if self.name == 'prod':
            HOST.millrace('profile', 'use', self.name)
        self.run('status', '--wait', '--timeout', 120)
        self.run('store', 'backup')  # tiered topics are refused until the controllers have marked the store
        return self

    @property
    def profile(self):
        lines = read(f'{HOME}/.config/millrace/profiles/{self.name}').splitlines()
        return dict(line.split('=', 1) for line in lines if '=' in line)

    @property
    def bootstrap(self):
        return self.profile['bootstrap']

    @property
    def security(self):
        """The administrator's properties for librdkafka."""
        return TIMEOUTS | {'ssl.ca.location': f'{HOME}/{self.folder}/authority.pem'} | {
            key: value for key, value in self.profile.items() if key.startswith(('security.', 'sasl.'))}

    def run(self, *words, **options):
        return HOST.millrace('--profile', self.name, *map(str, words), **options).stdout

    def json(self, *words, **options):
        return json.loads(self.run(*words, '-o', 'json', **options))

    def expect_production_ready(self):
        """No Prometheus runs. The backups come first, because a new leader has not confirmed one yet."""
        self.run('store', 'backup')
        report = self.json('doctor', '--production', '--accept=scrapes', '--accept=journal',
                           f'--accept=min_isr:{ONE_IN_SYNC}', check=False)
        expect('the findings of doctor', [],
               [finding for finding in report['findings'] if finding['severity'] in ('error', 'unchecked')
                and finding['check'] != 'integrity'])
