#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The gateway's cache, and Varnish, nginx and haproxy before a gateway (docs/reference/serve.md).

    tests/caching/run_edge.py [--list | CASE...]
"""
import sys

from tests.caching import cache_cases, cdn_cases, proxies
from tests.caching.edge_world import Site
from tests.harness.counter import Counter, choose


def checked(_site, kind):
    with kind() as proxy:
        proxy.check()


def behind(site, running, kind, case):
    """One proxy of a kind serves all of its cases."""
    if kind not in running:
        running[kind] = kind(site.process("gateway1"))
        running[kind].start()
    case(site, running[kind], site.client(running[kind].port))


def main():
    counter, running = Counter("edge"), {}
    cases = {f"cache.{case.__name__}": (case,) for case in cache_cases.FAST + cache_cases.SLOW}
    cases |= {f"{kind.PROGRAM.lower()}.accepts_its_file": (checked, kind) for kind in proxies.ALL}
    cases |= {f"{kind.PROGRAM.lower()}.{case.__name__}": (behind, running, kind, case)
              for kind in proxies.ALL for case in cdn_cases.CASES[kind]}
    chosen = choose(cases, sys.argv[1:])
    site = Site()
    try:
        site.edge_restart()
        for name in chosen:
            for s3 in site.home, site.edge:
                s3.close()  # a gateway would, after a minute
            function, *args = cases[name]
            counter.case(name, function, site, *args)
    finally:
        for proxy in running.values():
            proxy.close()
        site.close()
    counter.finish()


if __name__ == "__main__":
    main()
