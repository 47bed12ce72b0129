"""Which suites run, and in which order, when there is no time for all."""
import shutil

from tools.dev.lint import content_cache, source_files

from . import catalog, coverage
from .catalog import Suite

BROAD_SUITES = ("unit", "check")  # they come first: any change is a small share of what they cover
BATCH_MINUTES = 8  # enough to keep the cores busy, while the first suites do not wait for what the last ones must build


def changed_files(base: str | None) -> tuple[set[str], str]:
    """Also says which changes those are. The default is what is not committed, or else the last commit."""
    def git(*words: str) -> str:
        return source_files.git(catalog.ROOT, *words)

    def since(commit: str) -> set[str]:
        listed = git("diff", "--name-only", "--no-renames", "-z", commit, "--") + git("ls-files", "-z", "--others", "--exclude-standard")
        return set(listed.split("\0")) - {""}
    if base:
        return since(git("merge-base", "--end-of-options", base, "HEAD").strip()), f"since {base}"
    if uncommitted := since("HEAD"):
        return uncommitted, "and not committed"
    return since("HEAD~1"), "in the last commit"


def by_relevance(changed: set[str]) -> list[Suite]:
    """Relevance for each minute, so that one long run does not displace many suites that are nearly as relevant."""
    scores = {suite: coverage.relevance(suite, changed) / max(1, suite.minutes) for suite in catalog.suites()}
    covering = [suite for suite in scores if scores[suite] > 0]
    return sorted(covering, key=lambda suite: (suite.name not in BROAD_SUITES, suite.variant, -scores[suite], suite.minutes))


def rotation(commit: str) -> list[Suite]:
    """The suites that CI does not always run whole, in an order that depends only on the commit."""
    others = [suite for suite in catalog.suites() if suite.part and True not in (suite.quick, suite.lint, suite.ci)]
    return sorted(others, key=lambda suite: content_cache.digest(commit, suite.name))


def lacks_micromamba(suite: Suite) -> bool:
    """It is the one tool that the tests cannot install."""
    uses_conda = "tests/harness/conda.py" in coverage.test_code_of(suite) or any(".conda." in call for call in suite.prepare)
    return uses_conda and shutil.which("micromamba") is None


def next_batch(waiting: list[Suite], minutes_left: float) -> list[Suite]:
    """The first suites that are expected to fit together. Only a suite that no longer fits by itself is passed over."""
    batch: list[Suite] = []
    for suite in waiting:
        if suite.minutes > minutes_left:
            continue
        if batch and sum(each.minutes for each in (*batch, suite)) > min(minutes_left, BATCH_MINUTES):
            break
        batch.append(suite)
    return batch
