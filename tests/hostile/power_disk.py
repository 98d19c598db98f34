"""A real file system on a loop device whose power a test can cut."""
import ctypes
import fcntl
import functools
import os
import shutil
import struct
import subprocess

from cluster import wait_until
from suite import HANG_SECONDS, Failure, Skip, command

IMAGE_BYTES = 1 << 30  # sparse
# EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN are one request. With this flag it writes neither data nor the journal.
IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2
CLONE_NEWNS = 0x20000


@functools.cache
def enter_mount_namespace():
    """A mount namespace that another program creates meanwhile would copy the mounts, and keep a file system alive
    through its unmount. This one also removes them if the test is killed."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise Skip(f'no mount namespace can be created: {os.strerror(ctypes.get_errno())}')
    command(['mount', '--make-rprivate', '/'], HANG_SECONDS)


class PowerDisk:
    """Raises Skip if this machine cannot mount the file system `kind`. `options` are for mkfs."""

    def __init__(self, folder, name, kind, options=()):
        self.kind = kind
        self.path = os.path.realpath(os.path.join(folder, name))
        self.image = self.path + '.image'
        self.mounted = False
        if os.geteuid() != 0:
            raise Skip('mounting a loop device needs root')
        if not shutil.which(f'mkfs.{kind}'):
            raise Skip(f'mkfs.{kind} is not installed')
        enter_mount_namespace()
        os.makedirs(self.path)
        with open(self.image, 'wb') as file:
            file.truncate(IMAGE_BYTES)
        command([f'mkfs.{kind}', '-q', *options, self.image], HANG_SECONDS)
        try:
            self.mount()
        except Failure as failure:
            os.unlink(self.image)
            raise Skip(f'{kind} cannot be mounted on a loop device here: {failure}') from None

    def mount(self):
        command(['mount', '-t', self.kind, '-o', 'loop', self.image, self.path], HANG_SECONDS)
        self.mounted = True

    def unmount(self):
        wait_until(f'{self.path} to be unused', HANG_SECONDS, lambda: not self.mounted or subprocess.run(
            ['umount', self.path], capture_output=True, check=False).returncode == 0)
        self.mounted = False

    def cut(self):
        """Whatever has not reached the device is lost. Every access fails until the next mount."""
        descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            self.check_own(os.fstat(descriptor).st_dev)
            fcntl.ioctl(descriptor, IOC_SHUTDOWN, struct.pack('I', NO_LOG_FLUSH))
        finally:
            os.close(descriptor)

    def check_own(self, device):
        """Without its mount, the path would name a file system of the machine."""
        backing = f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file'
        if os.path.ismount(self.path) and os.path.exists(backing):
            with open(backing, encoding='utf-8') as file:
                if file.read().strip() == self.image:
                    return
        raise Failure(f'{self.path} is not the mount of {self.image}')

    def remove(self):
        self.unmount()
        os.unlink(self.image)
