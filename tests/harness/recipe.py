"""One section of docs/reference/recipes.md, typed in an empty home folder against a server of its own."""
import contextlib
import os
import re
import socket
import subprocess
from pathlib import Path

from tests.harness import scratch
from tests.harness.counter import equal, true
from tests.harness.process import kill_group, run
from tests.harness.server_world import ROOT
from tests.harness.waiting import until

PAGE = Path(ROOT, "docs", "reference", "recipes.md")


def sections():
    """{title: [block, ...]}. A section without blocks is no recipe."""
    parts = re.split(r"^## (.*)\n", PAGE.read_text(), flags=re.M)
    found = {title: re.findall(r"^```\w+\n(.*?)^```$", text, re.M | re.S) for title, text in zip(parts[1::2], parts[2::2], strict=True)}
    return {title: blocks for title, blocks in found.items() if blocks}


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Recipe:
    """Hands out the blocks in the page's order. Only what a reader must replace is replaced: addresses, keys and paths."""

    def __init__(self, title, server):
        self.server, self.blocks = server, sections()[title]
        self.home = Path(scratch.make("cairn-recipe-"))
        self.replacements = {"127.0.0.1:9000": f"127.0.0.1:{server.port}", "ACCESS_KEY": server.access, "SECRET_KEY": server.secret}
        # No keys and nothing of the caller's: a setting that the page lacks must not come from elsewhere.
        self.env = {"PATH": os.environ["PATH"], "HOME": str(self.home), "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true"}
        self.as_user = []

    def __enter__(self):
        return self

    def __exit__(self, error_type, *_):
        scratch.remove(str(self.home))
        if error_type is None:
            equal(self.blocks, [], "blocks of the page that were not typed")

    def export_keys(self):
        self.env.update(AWS_ACCESS_KEY_ID=self.server.access, AWS_SECRET_ACCESS_KEY=self.server.secret, AWS_DEFAULT_REGION="us-east-1")

    def add_programs(self, folder):
        self.env["PATH"] = f"{folder}{os.pathsep}{self.env['PATH']}"

    def make_bucket(self, name):
        equal(self.server.s3().make_bucket(name).status, 200, f"creating {name}")

    def next_block(self):
        return re.sub("|".join(map(re.escape, self.replacements)), lambda found: self.replacements[found[0]], self.blocks.pop(0))

    def save_block(self, name):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.next_block())
        return path

    def run(self, *words, **options):
        return run([*self.as_user, *words], self.env, cwd=self.home, **options)

    def type(self, block, **options):
        return self.run("bash", "-ec", block, **options)

    @contextlib.contextmanager
    def running(self, block, port=None):
        """A command that stays in the foreground. With a port, this waits until the command listens there."""
        with (self.home / "service.log").open("ab") as log:
            process = subprocess.Popen([*self.as_user, "bash", "-ec", "exec " + block], env=self.env, cwd=self.home,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        try:
            if port is not None:
                until(f"{block} listens or has ended", lambda: process.poll() is not None or is_listening(port))
            true(process.poll() is None, f"{block} has ended")
            yield process
        finally:
            kill_group(process)
