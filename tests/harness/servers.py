"""Starts servers, and watches how each of them ends.

A test starts a server as a ServerProcess, or through `millrace dev`. That command detaches its servers, so the watching
process makes itself a subreaper (prctl(2)): it inherits them, whichever script ran the command, and gets their exit
status. It also holds their logs open, because `dev down --purge` and the tests delete them.
"""
import contextlib
import ctypes
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time

from harness.outcomes import HANG_SECONDS, Failure

PR_SET_CHILD_SUBREAPER = 36
POLL_SECONDS = 0.05
SERVER_NAMES = ('millrace-node', 'millrace-contro')  # the kernel truncates them
ERROR_CODES = (1, 2)  # a server gives up, or refuses its configuration
REPORT = re.compile(r'event=crashed\b|"event":"crashed"|ERROR: \w+Sanitizer|WARNING: \w+Sanitizer|: runtime error: ')
CONTEXT_LINES, REPORT_LINES, TAIL_LINES = 2, 80, 10


class Server:
    """One run of a server."""

    def __init__(self, pid, program, stderr, process=None):
        """`stderr` is a link in /proc. `process` is None for a server of `millrace dev`."""
        self.pid, self.program, self.process = pid, program, process
        self.log_path = self.descriptor = None
        self.log = ''
        with contextlib.suppress(OSError):  # it has ended already
            if os.path.isfile(stderr):
                self.log_path, self.descriptor = os.readlink(stderr), os.open(stderr, os.O_RDONLY)

    def __str__(self):
        return f'{os.path.basename(self.program)} (process {self.pid}, log {self.log_path or "unknown"})'

    def read_log(self):
        if self.descriptor is not None:
            self.log = os.pread(self.descriptor, os.fstat(self.descriptor).st_size, 0).decode(errors='replace')
        return self.log

    def close_log(self):
        self.read_log()
        if self.descriptor is not None:
            os.close(self.descriptor)
            self.descriptor = None

    def ended_as_asked(self, code):
        """SIGTERM kills a server that has no handler yet. A SIGKILL of `millrace dev kill` looks like any other."""
        return code in (0, -signal.SIGTERM) or (code == -signal.SIGKILL and (not self.process or self.process.killed))


class Watch:
    """Watches during a `with`, whose end kills the servers that still run. Any thread may call its methods."""

    def __init__(self):
        self.lock = threading.RLock()
        self.running = {}  # by process id
        self.ended = []
        self.findings = []
        self.reported = set()  # a restarted server appends to its log, which may have a report already
        self.allowances = 0
        self.closing = threading.Event()
        self.thread = threading.Thread(target=self._adopt_until_closed, daemon=True)

    def __enter__(self):
        if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1), 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), 'cannot become a subreaper')
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.closing.set()
        self.thread.join()
        with self.lock:
            self._poll()
            if not os.environ.get('CONFORMANCE_KEEP'):
                for pid in self.running:
                    os.kill(pid, signal.SIGKILL)

    def check(self):
        """Raises a Failure for the servers that have ended badly since the last call."""
        with self.lock:
            self._poll()
            findings, self.findings = self.findings, []
        if findings:
            raise Failure('\n'.join(findings))

    @contextlib.contextmanager
    def allow_error_exits(self):
        """Meanwhile, any server may exit with one of ERROR_CODES. A signal or a report still fails the test."""
        self._change_allowances(1)
        try:
            yield
        finally:
            self._change_allowances(-1)

    def stop_remaining(self):
        """Shuts down the servers that a test has left running, whose directories may be gone. One that hangs fails."""
        deadline = time.monotonic() + HANG_SECONDS
        with self.lock, self.allow_error_exits():
            for pid in self.running:
                os.kill(pid, signal.SIGCONT)
                os.kill(pid, signal.SIGTERM)
            while self.running and time.monotonic() < deadline:
                time.sleep(POLL_SECONDS)
                self._poll()
            self.findings += [f'{server} did not end after SIGTERM' for server in self.running.values()]

    def save_logs(self, folder):
        """Copies the logs of the running servers, and of those that have ended since `forget_ended`."""
        folder.mkdir(parents=True, exist_ok=True)
        with self.lock:
            for server in (*self.ended, *self.running.values()):
                if server.log_path:
                    name = f'{server.pid}-{os.path.basename(server.log_path)}'
                    (folder / name).write_text(server.read_log(), encoding='utf-8')

    def forget_ended(self):
        with self.lock:
            self.ended.clear()

    def add(self, server):
        with self.lock:
            self.running[server.pid] = server

    def on_exit(self, server, code):
        """`code` is as in subprocess: negative for a signal."""
        with self.lock:
            if self.running.get(server.pid) is not server:
                return
            del self.running[server.pid]
            server.close_log()
            self.ended.append(server)
            report = self._new_report(server)
            if server.process and server.process.hung:
                what = f'did not end within {HANG_SECONDS} s after SIGTERM'
            elif not report and (server.ended_as_asked(code) or (self.allowances and code in ERROR_CODES)):
                return
            else:
                what = f'exited with code {code}' if code >= 0 else f'was killed by {signal.Signals(-code).name}'
            lines = report or server.log.splitlines()[-TAIL_LINES:]
            self.findings.append('\n    '.join([f'{server} {what}', *lines]))

    def _new_report(self, server):
        """The lines of the first report of a crash or a sanitizer that no finding has shown yet."""
        lines = server.log.splitlines() if REPORT.search(server.log) else []
        new = {(number, line, server.log_path) for number, line in enumerate(lines) if REPORT.search(line)}
        new -= self.reported
        self.reported |= new
        return lines[max(0, min(new)[0] - CONTEXT_LINES):][:REPORT_LINES] if new else []

    def _change_allowances(self, change):
        with self.lock:
            self._poll()
            self.allowances += change

    def _poll(self):
        self._adopt()
        for server in list(self.running.values()):
            if server.process:
                server.process.poll()

    def _adopt_until_closed(self):
        while not self.closing.wait(POLL_SECONDS):
            # A test that floods a server with connections can use up our descriptors. `check` does not ignore errors.
            with self.lock, contextlib.suppress(OSError):
                self._adopt()

    def _adopt(self):
        """Orphans become children of the main thread."""
        for pid in pathlib.Path(f'/proc/self/task/{os.getpid()}/children').read_text(encoding='ascii').split():
            with contextlib.suppress(ProcessLookupError):  # its Popen has just reaped it
                self._inspect_child(int(pid))

    def _inspect_child(self, pid):
        # A child of Popen is in our session or leads its own, and that Popen must get its exit status.
        if os.getsid(pid) in (os.getsid(0), pid):
            return
        # This only peeks, because waitpid would also take a stop away from a test that traces the process.
        change = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        if pid not in self.running:
            name = os.fsdecode(pathlib.Path(f'/proc/{pid}/comm').read_bytes()).strip()
            if name in SERVER_NAMES:
                with contextlib.suppress(OSError):
                    name = os.readlink(f'/proc/{pid}/exe')
                self.add(Server(pid, name, f'/proc/{pid}/fd/2'))
        if change and change.si_code in (os.CLD_EXITED, os.CLD_KILLED, os.CLD_DUMPED):
            code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
            if pid in self.running:
                self.on_exit(self.running[pid], code)


WATCH = Watch()


class ServerProcess(subprocess.Popen):
    """A watched node, controller or `millrace server`. Its log is the file `stderr`, by default a temporary one.

    `launcher` is a command that prepares the process and then executes its remaining arguments."""

    def __init__(self, words, launcher=(), stderr=None, **options):
        self.killed = self.terminated = self.hung = False
        with contextlib.nullcontext(stderr) if stderr else tempfile.NamedTemporaryFile(suffix='.log') as log:
            super().__init__([*launcher, *words], stderr=log, **options)
            self.server = Server(self.pid, str(words[0]), f'/proc/self/fd/{log.fileno()}', self)
        WATCH.add(self.server)

    def send_signal(self, number):
        if self.poll() is None:
            self.killed |= number == signal.SIGKILL
            self.terminated |= number == signal.SIGTERM
            super().send_signal(number)

    # These two report the exit at once, because the test's next act may be to overwrite the log or unmount its disk.
    def poll(self):
        if super().poll() is not None:
            WATCH.on_exit(self.server, self.returncode)
        return self.returncode

    def wait(self, timeout=None):
        WATCH.on_exit(self.server, super().wait(timeout))
        return self.returncode

    def stop(self):
        """Shuts the server down, even a paused one. If it hangs, it is killed and the test fails."""
        self.send_signal(signal.SIGCONT)
        self.terminate()
        try:
            self.wait(HANG_SECONDS)
        except subprocess.TimeoutExpired:
            self.hung = True
            self.kill()
            self.wait()
