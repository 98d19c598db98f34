#!/usr/bin/env python3
"""Runs a command, appends `NAME CPU-SECONDS SECONDS` to a file, and ends as the command did.

    tests/support/cpu_time.py FILE NAME COMMAND...

The kernel adds a process's CPU time to that of whoever waits for it. Servers that daemonize would be left to process 1,
so this process makes itself a subreaper (prctl(2)) and waits for them too. Processes that outlive the command, or that
end with their PID namespace, are not counted.
"""
import contextlib
import ctypes
import os
import signal
import sys
import time

PR_SET_CHILD_SUBREAPER = 36


def original_environment() -> dict[bytes, bytes]:
    """Without the LC_CTYPE that Python sets at its start, which would change how the command treats text."""
    with open("/proc/self/environ", "rb") as file:
        return dict(entry.split(b"=", 1) for entry in file.read().split(b"\0") if b"=" in entry[1:])


def main(path: str, name: str, *command: str) -> int:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1), 0, 0, 0)
    if signal.getsignal(signal.SIGINT) != signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C reaches the command too, and needs no traceback
    begin = time.monotonic()
    # Python ignores these two signals, and the command would inherit that.
    child = os.posix_spawnp(command[0], command, original_environment(), setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))
    while (ended := os.wait())[0] != child:
        pass
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    times = os.times()
    with open(path, "a", encoding="utf-8") as file:
        file.write(f"{name} {times.children_user + times.children_system:.1f} {time.monotonic() - begin:.1f}\n")
    code = os.waitstatus_to_exitcode(ended[1])
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
