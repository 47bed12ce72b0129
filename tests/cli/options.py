#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Every option that a --help text or the documentation gives for a command is accepted by that command.

Each option is followed by one that does not exist, so no command gets as far as doing anything.
"""
import re

from tests.harness.counter import equal, true
from tests.recovery.stores import TESTS, run_cases

OPTION = r"(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9]"
STOP = "--no-such-option"


def commands(world):
    found = set(re.findall(r"^  ([a-z][a-z-]+)\b", world.run("help", "--all").stdout, re.MULTILINE))
    return {command for command in found if world.run(command, "--help", status=None).returncode == 0}


def uses(text, known):
    """Pairs of a command's words and an option, from the command lines in a text."""
    for words, rest in re.findall(r"(?<![\w/-])cairn ((?:[a-z][a-z|-]* )+)((?:(?!cairn |\$\(| \| |&&)[^\n`';#])*)", text):
        words = tuple(word.split("|")[-1] for word in words.split())[:2]
        if words[0] in known:
            yield from ((words, option) for option in re.findall(OPTION, rest) if option != "--help")


def is_refused(world, words, option):
    said = world.run(*words, option, STOP, STOP, status=None).stderr.partition("\n")[0]
    return "unknown" in said and option in re.findall(OPTION, said)


def every_documented_option_is_accepted(world):
    known = commands(world)
    helps = {command: world.run(command, "--help").stdout for command in known}
    pages = [path.read_text() for path in [TESTS.parent / "README.md", *TESTS.parent.glob("docs/**/*.md")]]
    pairs = {pair for text in [*helps.values(), *pages] for pair in uses(text, known)}
    for command, text in helps.items():
        with_subcommand = {option for words, option in pairs if words[0] == command}
        listed = set(re.findall(f"^  ({OPTION})", text, re.MULTILINE)) - with_subcommand - {"--help"}
        words = tuple(re.search(r"cairn((?: [a-z][a-z-]*){1,2})", text)[1].split())
        pairs |= {(words, option) for option in listed}
    true(len(pairs) > 300 and (("site", "promote"), "--force") in pairs, f"only {len(pairs)} options were found")
    true(is_refused(world, ("status",), "--force"), "the check notices an option of another command")
    equal(sorted(pair for pair in pairs if is_refused(world, *pair)), [], "options that are refused")


if __name__ == "__main__":
    run_cases("options", [every_documented_option_is_accepted])
