"""A machine: a controller and a node with one disk and one boot id."""
import functools
import os
import pathlib
import signal
import subprocess
import uuid

from freezing import freeze
from power_disk import PowerDisk
from suite import HANG_SECONDS, WATCH, Skip, command

BOOT_ID = '/proc/sys/kernel/random/boot_id'


def boot_launcher(path):
    """Runs a server in a mount namespace in which the file `path` is the boot id."""
    return ['unshare', '--mount', '--propagation', 'slave', *(['--map-root-user'] if os.geteuid() else []),
            'sh', '-c', f'mount --bind "$0" {BOOT_ID} && exec "$@"', path]


@functools.cache
def can_change_boot_id():
    return subprocess.run([*boot_launcher(os.devnull), 'true'], capture_output=True, check=False).returncode == 0


def stop(server):
    server.stop()
    WATCH.check()


def kill(server):
    if server.process:
        server.signal(signal.SIGKILL)
        server.code()


class Machine:
    def __init__(self, folder, name, controller, node):
        self.controller, self.node = self.servers = controller, node
        self.path = pathlib.Path(folder, name)
        self.boot_id = self.path.with_suffix('.boot_id')
        self.disk = None  # None: `path` is a plain folder, which a power cut does not change
        self.why_no_disk = ''
        try:
            self.disk = PowerDisk(folder, name, 'ext4')
            # An unmount must propagate to the namespaces of the other machines' servers, or they keep the disk mounted.
            command(['mount', '--make-rshared', '/'], HANG_SECONDS)
        except Skip as skip:
            self.why_no_disk = str(skip)
            self.path.mkdir(exist_ok=True)
        controller.settings['metadata.log.dir'] = self.path / 'controller'
        node.settings['log.dirs'] = self.path / 'node'
        for server in self.servers:
            server.launcher = boot_launcher(self.boot_id) if can_change_boot_id() else []
        self.change_boot_id()

    def change_boot_id(self):
        self.boot_id.write_text(f'{uuid.uuid4()}\n')

    def install(self, programs):
        """Takes effect at each server's next start."""
        for server in self.servers:
            server.program = os.path.join(programs, os.path.basename(server.program))

    def boot(self):
        self.change_boot_id()
        if self.disk:
            self.disk.unmount()
            self.disk.mount()
        for server in self.servers:
            server.start()

    def shut_down(self):
        stop(self.node)
        stop(self.controller)

    def remove(self):
        for server in self.servers:
            kill(server)
        if self.disk:
            self.disk.remove()


def cut_power(machines):
    """The servers are frozen first, so that none sees an error of its disk or the end of another."""
    servers = [machine.controller for machine in machines] + [machine.node for machine in machines]
    for server in servers:
        freeze(server.pid)
    for machine in machines:
        if machine.disk:
            machine.disk.cut()
    for server in servers:
        kill(server)
