"""fog-aws, a library for Ruby, with either version of signatures: fog/fog.rb."""
import os
import re

from tests.harness.counter import Skip
from tests.harness.process import need, run as execute

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fog", "fog.rb")


def installed(env):
    need("ruby")
    if execute(["ruby", "-e", "puts Gem::Specification.any? { |gem| gem.name == 'fog-aws' }"], env).strip() != "true":
        raise Skip("ruby-fog-aws is not installed")


def run(server, counter):
    env = dict(server.client_environment(), LC_ALL="C.UTF-8")
    if not counter.case("fog: installed", installed, env):
        return
    for version in ("4", "2"):
        text = execute(["ruby", SCRIPT, version], env, cwd=server.base, status=None)
        print(text, end="")
        match = re.search(r"^fog: (\d+) passed, (\d+) failed$", text, re.M)
        if match is None:
            raise AssertionError("fog.rb did not come to its end: " + text[-1000:])
        counter.add(int(match.group(1)), int(match.group(2)), 0)
