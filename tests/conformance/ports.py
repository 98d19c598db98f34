"""Loopback ports for the servers that tests and benchmarks start.

A port stays reserved until this process exits, so no other test takes it before its server listens or while the server
is down. Other test processes of the same user see the reservations too. All ports are below 32768, where Linux begins
to assign ports to outgoing connections.
"""
import fcntl
import os
import random
import socket
import tempfile
import threading

# The layout of `millrace dev up`: the first node and controller and their HTTP listeners, then 1000 more per member.
MEMBER_OFFSETS = (0, 1, 552, 553)
MEMBER_STEP = 1000
MEMBERS_MAX = 6  # of each role
CLUSTER_PORTS = range(10000, 22000, 2)
SINGLE_PORTS = range(28000, 32768)

# Byte N of this file is locked while port N is reserved. The locks belong to the process, so it also keeps a set.
_file = os.open(os.path.join(tempfile.gettempdir(), f'millrace-test-ports-{os.getuid()}'),
                os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
_reserved = set()
_mutex = threading.Lock()


def _claim(host, port):
    if port in _reserved:
        return False
    try:
        fcntl.lockf(_file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
        with socket.socket() as probe:
            probe.bind((host, port))
    except OSError:
        return False
    return True


def reserve(candidates, offsets=(0,), host='127.0.0.1'):
    """Reserves the ports at these offsets from one of `candidates`, and returns that candidate."""
    with _mutex:
        for first in random.sample(candidates, len(candidates)):
            ports = {first + offset for offset in offsets}
            if all(_claim(host, port) for port in ports):
                _reserved.update(ports)
                return first
            for port in ports - _reserved:
                fcntl.lockf(_file, fcntl.LOCK_UN, 1, port)
    raise OSError(f'no port of {host} is free in {candidates}')


def free_port(host='127.0.0.1'):
    """One port for a listener on `host`."""
    return reserve(SINGLE_PORTS, host=host)


def cluster_port():
    """The value for `millrace dev up --port`. The ports of all members, also of those added later, are reserved."""
    return reserve(CLUSTER_PORTS, [member * MEMBER_STEP + offset
                                   for member in range(MEMBERS_MAX) for offset in MEMBER_OFFSETS])
