#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Functions that are not called: the banned ones anywhere, those behind the seam in the core."""
import re

from tools.dev.check import tree

BANNED = {
    "strcpy": "snprintf or memcpy with a length", "strcat": "snprintf", "sprintf": "snprintf", "vsprintf": "vsnprintf",
    "strtok": "strcspn", "atoi": "strtoul", "atol": "strtoul", "atoll": "strtoull", "sscanf": "a parser",
    "gets": "fgets", "alloca": "an arena", "rand": "env_random", "srand": "env_random", "localtime": "gmtime_r",
    "tmpnam": "mkstemp", "mktemp": "mkstemp", "strncpy": "snprintf or memcpy",
}
SEAM_FOLDERS = ("metadata/", "storage-node/", "erasure/", "gateway/data/", "common/cluster/", "common/rpc/")
SEAM = ("open openat creat close read write pread pwrite preadv pwritev fsync fdatasync rename unlink mkdir opendir "
        "fallocate ftruncate clock_gettime gettimeofday time nanosleep usleep sleep getrandom random arc4random "
        "pthread_create pthread_mutex_lock pthread_cond_wait socket connect accept send recv").split()
HEAP = "malloc calloc realloc free strdup strndup".split()
HEAP_FREE = ("common/base/mem.c", "tests/", "tools/", "server/", "main.c", "features/remote/", "features/identity/",
             "features/kms/", "features/replication/", "features/service/", "common/secrets/", "common/io/kv_rocksdb.c",
             "metadata/voter/raft_core.c", "common/http/")
# memcmp and strcmp stop at the first difference: not where secrets are compared.
SECRET = ("memcmp", "strcmp", "strncmp")
SECRET_FOLDERS = ("gateway/auth/", "common/secrets/credentials.c")
SECRET_WORDS = re.compile(r"secret|signature|signing|password|hmac", re.I)
# A protocol that read a body by itself would miss the memory budget, the rates, or both.
GATED = {"admin_call_read": ("server/admin/admin_call.", "server/admin/call_gate.c", "tests/"),
         "http_body_read": ("common/http/", "gateway/request/", "gateway/handlers/", "server/admin/admin_call.c", "tests/", "tools/bench/")}
# What a command prints may hold a user's text. `cairn bench` prints only its own figures.
RAW_JSON = ("json_dumpf", "json_dumpfd")
RAW_JSON_FREE = ("tests/", "tools/bench/")
# These fail with EINTR unless they are told not to wait. The deadlines of the semaphores are absolute, so repeating keeps them.
WAITS = "sem_wait sem_timedwait sem_clockwait wait waitpid waitid flock accept accept4 recv recvfrom send sendto".split()
DOES_NOT_WAIT = re.compile(r"\b(WNOHANG|LOCK_NB|MSG_DONTWAIT)\b")
NEVER_REPEATED = {
    "fsync": "the kernel may have dropped the pages", "fdatasync": "the kernel may have dropped the pages",
    "close": "the descriptor is closed anyway", "connect": "use common/io/timed_socket.h",
}
SOCKET_TIMEOUT = re.compile(r"\bSO_(RCV|SND)TIMEO\b")
CALL = re.compile(r"(?<![\w.>])([a-z_]\w*)[ \t]*\(")


def seam_applies(path, name):
    return path.startswith(SEAM_FOLDERS) and name in SEAM


def heap_applies(path, name):
    return name in HEAP and not path.startswith(HEAP_FREE)


def interruption_findings(path, code):
    """Calls that mishandle EINTR."""
    own_names = set(re.findall(r"^static [^(=]*?(\w+)\(", code, re.M)) | set(re.findall(r"\(\*(?:const )?(\w+)\)\s*\(", code))
    for number, line in enumerate(code.split("\n"), 1):
        if option := SOCKET_TIMEOUT.search(line):
            yield path, number, f"{option[0]} makes calls fail with EINTR; use common/io/timed_socket.h"
        for match in CALL.finditer(line):
            name = match.group(1)
            is_repeated = line[:match.start()].endswith("TEMP_FAILURE_RETRY(")
            if is_repeated and name in NEVER_REPEATED:
                yield path, number, f"{name}() must not be repeated: {NEVER_REPEATED[name]}"
            elif not is_repeated and name in WAITS and name not in own_names and not DOES_NOT_WAIT.search(line):
                yield path, number, f"{name}() can fail with EINTR; wrap it in TEMP_FAILURE_RETRY()"


def main():
    findings = []
    for path in tree.files(".c", ".h"):
        code = tree.code(path)
        findings += interruption_findings(path, code)
        # calls through function pointers are nobody's library
        pointers = set(re.findall(r"\(\*(?:const )?(\w+)\)\s*\(", code)) | set(re.findall(r"\w_fn (\w+)", code))
        for number, line in enumerate(code.split("\n"), 1):
            if line.lstrip().startswith("#"):
                continue
            for match in CALL.finditer(line):
                name = match.group(1)
                if name in pointers:
                    continue
                if name in BANNED:
                    findings.append((path, number, f"{name}() is banned; use {BANNED[name]}"))
                elif name in GATED and not path.startswith(GATED[name]):
                    findings.append((path, number, f"{name}(): a protocol gets its bodies from server/admin/call_gate.h"))
                elif name in RAW_JSON and not path.startswith(RAW_JSON_FREE):
                    findings.append((path, number, f"{name}() prints control characters; use tools/cli/terminal.h"))
                elif seam_applies(path, name):
                    findings.append((path, number, f"{name}() goes round the seam (common/base/env.h)"))
                elif heap_applies(path, name):
                    findings.append((path, number, f"{name}(): use common/base/mem.h or an arena"))
                elif name in SECRET and path.startswith(SECRET_FOLDERS) and SECRET_WORDS.search(line):
                    findings.append((path, number, f"{name}() on a secret: CRYPTO_memcmp"))
    tree.finish(findings)


main()
