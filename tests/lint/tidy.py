#!/usr/bin/env python3
"""The house style and the layers, as a test: prints `file:line: what: remedy` for each violation, and fails then.

    tests/lint/tidy.py [ROOT] [FOLDER...]     the whole tree, or only files below the folders

The rules are functions that take a file and yield (line, what, remedy); RULES names them all. They read text, not C: a
rule that would need a parser is left to the compilers' warnings.
"""
import os
import re
import sys

COLUMNS_MAX = 120
FUNCTION_LINES_MAX = 70
FILE_LINES_MAX = 1000
FOLDER_FILES_MAX = 25

# The layer of each folder: a file may include its own folder and folders of lower layers. `common` is shared by three
# trees that may not include each other.
LAYERS = {
    "common/base": 0,
    "common/acl": 1,
    "common/balance": 1,
    "common/batch": 1,
    "common/env": 1,
    "common/json": 1,
    "common/metrics": 1,
    "common/pattern": 1,
    "common/sasl": 1,
    "common/trace": 1,
    "common/acl/file": 2,
    "common/audit": 2,
    "common/crash": 2,
    "common/oauth": 2,
    "common/schema": 2,
    "common/tls": 2,
    "common/wire": 2,
    "common/metadata": 3,
    "common/schema/avro": 3,
    "common/schema/json": 3,
    "common/schema/protobuf": 3,
    "common/store": 3,
    "common/config": 4,
    "common/events": 4,
    "common/mirror": 4,
    "common/schema/codec": 4,
    "common/schema/registry": 4,
    "common/tier": 4,
    "common/rpc": 5,
    "common/runtime": 5,
    "common/security": 5,
    "common/http": 6,
    "common/rpc/server": 6,
    "common/rpc/server/apis": 7,
    "common/rpc/client": 7,
    "common/client": 8,
    "controller/quorum": 8,
    "controller/state": 9,
    "controller/console/sample": 9,
    "controller/machine": 10,
    "controller/console/api": 10,
    "controller/console/api/queue": 11,
    "controller/console/api/reset": 11,
    "controller/balancer": 11,
    "controller/store": 11,
    "controller/api": 12,
    "controller/console": 11,
    "controller": 13,
    "storage-node/hot_keys": 8,
    "storage-node/log/segment": 8,
    "storage-node/log/due": 9,
    "storage-node/log/producers": 9,
    "storage-node/log/wal": 9,
    "storage-node/log/directory": 10,
    "storage-node/log": 11,
    "storage-node/log/compaction": 12,
    "storage-node/log/recovery": 12,
    "storage-node/log/offline": 12,
    "storage-node/log_dirs": 14,
    "storage-node/mirror/source": 14,
    "storage-node/peer": 13,
    "storage-node/replica": 14,
    "storage-node/replica/set": 15,
    "storage-node/cluster": 16,
    "storage-node/fetcher": 16,
    "storage-node/coordinator/runtime": 17,
    "storage-node/coordinator/group/base": 18,
    "storage-node/coordinator/group/assignor": 19,
    "storage-node/coordinator/share": 19,
    "storage-node/coordinator/group/classic": 20,
    "storage-node/coordinator/group/consumer": 21,
    "storage-node/coordinator/group/share": 22,
    "storage-node/coordinator/group/streams": 22,
    "storage-node/coordinator/group": 23,
    "storage-node/coordinator/transaction": 23,
    "storage-node/server/shard": 24,
    "storage-node/schemas": 25,
    "storage-node/registry": 26,
    "storage-node/registry/http": 27,
    "storage-node/scrub": 25,
    "storage-node/tier": 25,
    "storage-node/tier/cache": 26,
    "storage-node/backup": 26,
    "storage-node/mirror/copy": 26,
    "storage-node/mirror/agent": 27,
    "storage-node/server/admin": 27,
    "storage-node/server/fetch": 26,
    "storage-node/server/group": 26,
    "storage-node/server/produce": 26,
    "storage-node/server/transaction": 26,
    "storage-node/server/share/window": 26,
    "storage-node/server/share": 27,
    "storage-node/server": 28,
    "storage-node/lag": 28,
    "storage-node/monitor": 29,
    "storage-node/node": 30,
    "storage-node": 31,
    "cli/text": 7,
    "cli/progress": 8,
    "cli/client": 9,
    "cli/reassignment": 10,
    "cli/schemas": 10,
    "cli/spool": 10,
    "cli/access": 11,
    "cli/cluster": 12,
    "cli/consume": 11,
    "cli/dev": 11,
    "cli/diagnose": 11,
    "cli/group": 11,
    "cli/produce": 11,
    "cli/registry": 11,
    "cli/server": 11,
    "cli/tools": 11,
    "cli/topic": 12,
    "cli/transaction": 11,
    "cli/bench": 12,
    "cli/copy": 12,
    "cli/mirror": 14,
    "cli/queue": 13,
    "cli/setup": 12,
    "cli": 15,
}
# Subfolders that share a layer with their parent, because it calls them and they use its state: the only siblings that
# each may include.
SIBLINGS = {
    "common/rpc/server/audit": (),
    "common/rpc/server/auth": ("common/rpc/server/audit",),
    "common/rpc/server/quota": (),
}
# dist and schema.d.ts are generated from the console's sources.
SKIPPED = ("build", "__pycache__", "node_modules", "dist", "schema.d.ts")
WEB_KINDS = ("ts", "tsx", "mjs", "css")

# Who may include a header of a library.
LIBRARY_HEADERS = {
    "uv.h": ("common/runtime", "tests/unit/crash"),
    "backtrace.h": ("common/crash",),
    "csv.h": ("cli/text",),
    "curl/curl.h": ("common/runtime",),
    "expat.h": ("common/runtime",),
    "gnutls/gnutls.h": ("common/http",),
    "microhttpd.h": ("common/http",),
    "raft.h": ("controller/quorum",),
}

# Who puts a program together, and so may name the real world.
RUNTIME_USERS = ("cli", "cli/client", "cli/cluster", "cli/consume", "cli/produce", "controller", "controller/console",
                 "cli/registry", "cli/schemas", "cli/server", "cli/setup", "cli/tools", "storage-node/registry/http",
                 "controller/console/api", "controller/console/sample", "cli/bench", "cli/diagnose", "storage-node")

# Every folder but these, including a subfolder of these, reaches the world through common/env only.
IMPURE = ("cli/access", "cli/bench", "cli/client", "cli/cluster", "cli/consume", "cli/dev", "cli/diagnose", "cli/group",
          "cli/mirror", "cli/produce", "cli/schemas", "cli/server", "cli/setup", "cli/tools", "common/audit",
          "common/http", "common/runtime", "common/runtime/schema", "common/runtime/store", "common/tls",
          "common/trace", "controller", "controller/console/sample", "storage-node", "storage-node/registry/http",
          "storage-node/node", "cli/registry", "cli/copy", "cli/progress", "cli/spool", "common/crash")
# A header from which a file of a pure folder takes something that is no I/O: inet_pton, gmtime_r, or a mutex.
PURE_USES = {("common/acl/ip_address.c", "arpa/inet.h"), ("storage-node/registry/service_private.h", "pthread.h"),
             ("storage-node/schemas/schema_reader.c", "pthread.h"), ("controller/store/sources.c", "time.h"),
             ("cli/topic/copy_time.c", "time.h")}
IMPURE_HEADERS = {"time.h", "unistd.h", "pthread.h", "fcntl.h", "poll.h", "threads.h", "signal.h", "netdb.h",
                  "dirent.h", "sys/socket.h", "sys/epoll.h", "sys/stat.h", "sys/mman.h", "sys/time.h", "sys/types.h",
                  "sys/sendfile.h", "sys/random.h", "netinet/in.h", "arpa/inet.h"}

BANNED = {
    "strcpy": "memcpy with a checked size",
    "strcat": "buffer_append or arena_format",
    "sprintf": "snprintf or buffer_append_format",
    "vsprintf": "vsnprintf",
    "strncpy": "memcpy with a checked size: strncpy may leave no zero byte",
    "gets": "file_read",
    "scanf": "a parser that checks its input",
    "sscanf": "a parser that checks its input",
    "atoi": "a parser that sees overflow and rubbish",
    "atol": "a parser that sees overflow and rubbish",
    "atoll": "a parser that sees overflow and rubbish",
    "strtok": "memchr and a struct string",
    "rand": "env_random or common/base/prng.h",
    "srand": "common/base/prng.h with a seed",
    "random": "env_random or common/base/prng.h",
    "localtime": "UTC: gmtime_r",
    "localtime_r": "UTC: gmtime_r",
    "gmtime": "gmtime_r",
    "ctime": "snprintf of gmtime_r's fields",
    "asctime": "snprintf of gmtime_r's fields",
    "alloca": "an arena",
    "strdup": "memory_copy_text or arena_copy_string",
    "asprintf": "arena_format",
    "assert": "ASSERT: it stays on in release builds",
    "system": "fork and exec with checked arguments",
    "popen": "fork and exec with checked arguments",
}
HEAP = {
    "malloc": "memory_alloc",
    "calloc": "memory_alloc_zero",
    "realloc": "memory_resize",
    "free": "memory_free",
}
HEAP_OWNERS = ("common/base/memory.c", "controller/quorum/", "common/runtime/")
NOTES = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b|\bnot (yet )?implemented\b", re.IGNORECASE)
NOTES_UPPER = ("TODO", "FIXME", "XXX", "HACK")
# Each says why what it keeps is the process's.
GLOBALS_ALLOWED = {"common/trace/trace.c", "common/base/memory.c", "common/base/hash.c", "controller/quorum/heap.c",
                   "common/runtime/descriptors.c"}

# The file in storage-node/replica that writes each part of struct partition, and the file that creates all parts.
REPLICA = "storage-node/replica"
PARTITION_PARTS = {"opening": "set/replica_open.c", "progress": "partition.c", "waits": "partition_wait.c",
                   "handover": "partition_handover.c", "purge": "replica_purge.c", "writes": "set/replica_writes.c",
                   "repair": "set/replica_repair.c", "tail": "partition_tail.c", "hidden": "partition_start.c"}
PARTITION_WRITERS = {
    **PARTITION_PARTS,
    **dict.fromkeys(("role", "followers", "high_watermark", "elected_ns", "bytes_appended", "bytes_readable",
                     "produced", "consumed", "lent_end"), "partition.c"),
    "unacked_link": "partition_commit.c",
    "missing_link": "partition_commit.c", "active_link": "set/replica_care.c",
    "stall": "set/replica_stalls.c", "power_loss": "set/replica_power_loss.c",
    "held_expiry": "set/replica_care.c", "sizes": "set/replica_growth.c",
    "compaction_link": "set/replica_compaction.c", "last_record_epochs": "set/replica_last_record.c",
    "move": "set/replica_move.c", "held": "set/replica_move.c", "directory": "set/replica_move.c",
    "shut": "set/replica_shutdown.c", "lost_end": "shared_loss.c",
}
PARTITION_CREATOR = "set/replica_open.c"

# The log's look-ups. Only the log itself and partition_read call them, so that no reader waits for the disk on a loop.
LOG_READS = re.compile(r"\bpartition_log_(?:read\w*|lend|find_time|find_max_time|aborted|avoid_disk)\b")
LOG_READER = f"{REPLICA}/partition_read.c"

INCLUDE = re.compile(r'^\s*#\s*include\s+(["<])([^">]+)[">]')
CALL = re.compile(r"(?<![\w.>])([a-z_]\w*)\s*\(")
STATIC = re.compile(r"^(\s*)(static|_Thread_local)\b(.*)$")


class Source:
    """A file's lines, as they are and (for C) with comments and string contents blanked."""

    def __init__(self, path, text):
        self.path = path
        self.text = text
        self.lines = text.split("\n")
        if self.lines and self.lines[-1] == "":
            self.lines.pop()
        self.kind = kind_of(path)
        self.folder = os.path.dirname(path)
        self.code = blank_comments_and_strings(text).split("\n") if self.is_c() else self.lines

    def is_c(self):
        return self.kind in ("c", "h")

    def in_tests(self):
        return self.path.startswith("tests/")


def kind_of(path):
    name = os.path.basename(path)
    if name.endswith((".c", ".h")):
        return name[-1]
    if name.endswith(".py"):
        return "py"
    if name.endswith(".sh") or "." not in name:
        return "sh"
    return os.path.splitext(name)[1][1:]


def blank_comments_and_strings(text):
    """C text of the same shape in which comments, strings and characters hold only blanks (quotes stay)."""
    pattern = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)

    def blank(match):
        token = match.group(0)
        if token[0] == "/":
            return re.sub(r"[^\n]", " ", token)
        return token[0] + " " * (len(token) - 2) + token[-1]

    return pattern.sub(blank, text)


def layer_folder(path):
    """The folder of LAYERS that `path` belongs to, or None."""
    folder = os.path.dirname(path)
    while folder:
        if folder in LAYERS:
            return folder
        folder = os.path.dirname(folder)
    return None


def below(path, folders):
    return any(path.startswith(folder + "/") for folder in folders)


def includes(source):
    for number, line in enumerate(source.lines, 1):
        match = INCLUDE.match(line)
        if match:
            yield number, match.group(1) == '"', match.group(2)


def functions(source):
    """(name, first line, last line) of each function: house style puts both outer braces into column one."""
    first = None
    for number, line in enumerate(source.code, 1):
        if line.startswith("{"):
            first = number
            while first > 1 and source.code[first - 2].strip() and source.code[first - 2][0] not in "#};":
                first -= 1
        elif line.startswith("}") and first is not None:
            signature = " ".join(source.code[first - 1:number])
            match = re.search(r"(\w+)\s*\(", signature)
            yield (match.group(1) if match else "?"), first, number
            first = None


def check_text(source):
    for number, line in enumerate(source.lines, 1):
        if len(line) > COLUMNS_MAX:
            yield number, f"{len(line)} columns", f"break the line at {COLUMNS_MAX}"
        if line != line.rstrip():
            yield number, "blanks at the end of the line", "remove them"
        if "\t" in line and source.kind in ("c", "h", "py"):
            yield number, "a tab", "four blanks"
    if source.text and not source.text.endswith("\n"):
        yield len(source.lines), "no newline at the end of the file", "add one"


def check_notes(source):
    if source.path.startswith("tests/lint/"):
        return
    for number, line in enumerate(source.lines, 1):
        for match in NOTES.finditer(line):
            word = match.group(0)
            if word.upper() not in NOTES_UPPER or word.isupper():
                yield number, f'"{word}"', "do it, or write in docs/ what is missing"
        if re.search(r"(?<![\w.])/(work|root|home)/\w", line):
            yield number, "a path of one machine", "a path in the repository, or an option"


def check_opening(source):
    if not source.lines:
        yield 1, "an empty file", "remove it"
        return
    if source.is_c():
        if not source.lines[0].startswith("/*"):
            yield 1, "no opening comment", "say what the file is and where it sits"
    elif source.kind in WEB_KINDS:
        if not source.lines[0].startswith(("//", "/*")):
            yield 1, "no opening comment", "say what the file is for"
    elif source.kind in ("py", "sh"):
        rest = source.lines[1:] if source.lines[0].startswith("#!") else source.lines
        if not rest or not rest[0].startswith(("#", '"""', "'''")):
            yield 1, "no opening comment", "say what the file is for"


def check_guard(source):
    if source.kind != "h":
        return
    name = re.sub(r"\W", "_", os.path.basename(source.path)).upper()
    text = "\n".join(source.code)
    match = re.search(r"^#ifndef (\w+)\n#define (\w+)$", text, re.MULTILINE)
    if not match or match.group(1) != match.group(2) or not match.group(1).endswith(name):
        yield 1, "no header guard", f"#ifndef FOLDER_{name}, #define FOLDER_{name} behind the opening comment"
        return
    if not text.rstrip().endswith("#endif"):
        yield len(source.lines), "something behind the header guard", "the last line is #endif"


def check_size(source):
    if source.kind in ("c", "h") and len(source.lines) > FILE_LINES_MAX:
        yield 1, f"{len(source.lines)} lines", f"split it: a file is one noun of at most {FILE_LINES_MAX} lines"
    if source.kind != "c":
        return
    for name, first, last in functions(source):
        if last - first + 1 > FUNCTION_LINES_MAX:
            yield first, f"{name} has {last - first + 1} lines", f"split it: at most {FUNCTION_LINES_MAX}"


def check_layers(source):
    mine = layer_folder(source.path)
    if not source.is_c():
        return
    for number, quoted, header in includes(source):
        if not quoted:
            owners = LIBRARY_HEADERS.get(header)
            if owners and not below(source.path, owners):
                yield number, f"<{header}> outside {owners[0]}", "go through that folder's headers"
            pure = source.folder not in IMPURE and not source.in_tests()
            if pure and header in IMPURE_HEADERS and (source.path, header) not in PURE_USES:
                yield number, f"<{header}> in a folder without I/O", "common/env"
            continue
        if header.startswith("wire/"):
            header = "common/" + header
        theirs = layer_folder(header)
        if theirs is None and not source.in_tests():
            yield number, f'"{header}" is in no layer', "include from the repository's root"
        here, there = os.path.dirname(source.path), os.path.dirname(header)
        if here in SIBLINGS and there in SIBLINGS and there not in (here, *SIBLINGS[here]):
            yield number, f"{here} includes its sibling {there}", "turn the dependency round"
        if mine is None or theirs is None or mine == theirs:
            continue
        if mine == "cli/tools" and below(header, ("storage-node/log",)):
            continue  # `millrace log` checks a node's files with the node's code
        if theirs.split("/")[0] not in (mine.split("/")[0], "common"):
            yield number, f"{mine} includes {theirs}", "the trees share common/ only"
        elif LAYERS[theirs] >= LAYERS[mine]:
            yield number, f"{mine} includes {theirs}, which is not below it", "turn the dependency round"
        elif theirs == "common/runtime" and os.path.dirname(source.path) not in RUNTIME_USERS:
            yield number, "common/runtime outside a program's top folder", "common/env"


def check_calls(source):
    if not source.is_c():
        return
    heap_allowed = source.in_tests() or source.path.startswith(HEAP_OWNERS)
    own = set(re.findall(r"\(\*(\w+)\)\(", source.text))  # function pointers that happen to have such a name
    for number, line in enumerate(source.code, 1):
        for match in CALL.finditer(line):
            name = match.group(1)
            if name in own:
                continue
            if name in BANNED:
                yield number, f"{name}()", BANNED[name]
            elif name in HEAP and not heap_allowed:
                yield number, f"{name}()", HEAP[name]


def check_globals(source):
    """Mutable state with static storage, at file scope or in a function."""
    if not source.is_c() or source.in_tests() or source.path in GLOBALS_ALLOWED:
        return
    for number, line in enumerate(source.code, 1):
        match = STATIC.match(line)
        if not match:
            continue
        declaration = re.split(r"[=;]", match.group(3))[0]
        if re.search(r"\((?!\*)", declaration.split(")")[0]) or re.search(r"\b(const|inline)\b", declaration):
            continue
        if not re.search(r"[=;\[]", match.group(3)):
            continue
        yield number, "mutable state that lives for ever", "put it into a struct that is passed"


def check_types(source):
    if not source.is_c():
        return
    for number, line in enumerate(source.code, 1):
        if re.match(r"\s*typedef\s+(struct|union|enum)\b", line) and "(*" not in line:
            yield number, "a typedef of a struct, union or enum", "spell it out"
        if re.match(r"\s*#\s*pragma\s+once", line):
            yield number, "#pragma once", "a header guard"
        if re.match(r"\s*(else\s+)?(if|for|while)\s*\(.*\)\s*[^{;]*;\s*$", line) and "{" not in line:
            if not re.search(r"\}\s*while\s*\(", line):
                yield number, "a branch without braces", "braces always"


def partition_uses(source):
    """(line, field, whether it is written) for each use of a field of struct partition in a function.

    A partition is a variable that the function declares as one, or a member called `partition`."""
    for _, first, last in functions(source):
        lines = source.code[first - 1:last]
        names = re.findall(r"\bstruct partition \*(?:const )?(\w+)", " ".join(lines))
        owner = "|".join([r"[\w.>-]*(?:->|\.)partition", *(rf"(?<![\w.>]){name}" for name in names)])
        use = re.compile(rf"(\+\+|--|(?:list_append|list_prepend|byte_rate_add)\((?:[^,]*, )?&)?(?:{owner})->(\w+)"
                         r"[\w.]*( (?:[-+*/|&^]|<<|>>)?= |\+\+|--)?")
        for number, line in enumerate(lines, first):
            for match in use.finditer(line):
                yield number, match.group(2), bool(match.group(1) or match.group(3))


def check_partition_owners(source):
    if source.kind != "c" or not below(source.path, ("storage-node",)):
        return
    for number, field, written in partition_uses(source):
        writer = PARTITION_WRITERS.get(field, PARTITION_CREATOR)
        if written and source.path not in (f"{REPLICA}/{writer}", f"{REPLICA}/{PARTITION_CREATOR}"):
            yield number, f"writes a partition's {field}", f"call a function of {REPLICA}/{writer}"
        elif field in PARTITION_PARTS and not below(source.path, (REPLICA,)):
            yield number, f"reads a partition's {field}", f"an accessor in {REPLICA}/partition.h"


def check_log_reads(source):
    if not source.is_c() or source.in_tests() or source.path == LOG_READER or below(source.path, ("storage-node/log",)):
        return
    for number, line in enumerate(source.code, 1):
        for match in LOG_READS.finditer(line):
            yield number, f"{match.group(0)}()", f"partition_read in {LOG_READER}"


RULES = (check_text, check_notes, check_opening, check_guard, check_size, check_layers, check_calls, check_globals,
         check_types, check_partition_owners, check_log_reads)


def check(path, text):
    """All violations in one file: (line, what, remedy), in order."""
    source = Source(path, text)
    return sorted(found for rule in RULES for found in rule(source))


def check_unique_guards(sources):
    """(path, line, what, remedy) for guards that two headers share: one of them would silently be empty."""
    seen = {}
    for path, text in sources:
        match = re.search(r"^#ifndef (\w+)$", text, re.MULTILINE) if path.endswith(".h") else None
        if match and seen.setdefault(match.group(1), path) != path:
            yield path, 1, f"the header guard of {seen[match.group(1)]}", "a name of its own"


def check_folder_sizes(sources):
    """(path, line, what, remedy) for the first C file too many of each folder."""
    counts = {}
    for path, _ in sources:
        if path.endswith(".c"):
            folder = os.path.dirname(path)
            counts[folder] = counts.get(folder, 0) + 1
            if counts[folder] == FOLDER_FILES_MAX + 1:
                yield path, 1, f"more than {FOLDER_FILES_MAX} .c files in {folder}", "split the folder by subject"


def wanted(path):
    name = os.path.basename(path)
    if kind_of(path) in WEB_KINDS:
        return name not in SKIPPED and below(path, ("controller/console/web", "tests/console"))
    return name.endswith((".c", ".h", ".py", ".sh")) or path in ("start", "check", ".ci/run")


def tree(root, folders):
    for folder, names, files in os.walk(root):
        names[:] = sorted(name for name in names if not name.startswith(".") and name not in SKIPPED)
        for name in sorted(files):
            path = os.path.relpath(os.path.join(folder, name), root)
            if wanted(path) and (not folders or below(path, folders)):
                with open(os.path.join(root, path), encoding="utf-8") as file:
                    yield path, file.read()


def main(arguments):
    root = arguments[0] if arguments else os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    sources = list(tree(root, [folder.rstrip("/") for folder in arguments[1:]]))
    count = 0
    for path, text in sources:
        for line, what, remedy in check(path, text):
            print(f"{path}:{line}: {what}: {remedy}")
            count += 1
    for path, line, what, remedy in (*check_unique_guards(sources), *check_folder_sizes(sources)):
        print(f"{path}:{line}: {what}: {remedy}")
        count += 1
    print(f"{len(sources)} files, {count} violations")
    return 1 if count or not sources else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
