#!/usr/bin/env python3
"""The gateway's cache, and Varnish, nginx and haproxy before a gateway (docs/EDGE.md).

    tests/edge/run_edge.py [--fast | WORD...]

--fast: the cache's core cases, and each configuration by its own checker. Words choose the cases whose names have one of them.
"""
import concurrent.futures
import sys

import cache_cases
import cdn_cases
import proxies
from edge_world import Counter, Site


def checked(kind):
    with kind() as proxy:
        proxy.check()


def behind(site, running, kind, case):
    """One proxy of a kind serves all of its cases."""
    if kind not in running:
        running[kind] = kind(site.process("gateway1"))
        running[kind].start()
    case(site, running[kind], site.client(running[kind].port))


def is_chosen(name):
    words = sys.argv[1:]
    return words in ([], ["--fast"]) or any(word in name.replace("_", " ") for word in words)


def main():
    counter, is_fast = Counter("edge"), sys.argv[1:] == ["--fast"]
    beside = concurrent.futures.ThreadPoolExecutor()  # the programs are fetched while the cluster starts
    checks = [(name, beside.submit(checked, kind).result) for kind in proxies.ALL if is_chosen(name := f"{kind.FILE} is accepted")]
    site, running = Site(), {}
    cases = [(f"cache: {case.__name__}", case, site) for case in cache_cases.FAST + ([] if is_fast else cache_cases.SLOW)] + checks
    cases += [(f"{kind.PROGRAM}: {case.__name__}", behind, site, running, kind, case)
              for kind in ([] if is_fast else proxies.ALL) for case in cdn_cases.CASES[kind]]
    try:
        site.edge_restart()
        for name, *call in cases:
            if is_chosen(name):
                for s3 in site.home, site.edge:
                    s3.close()  # a gateway would, after a minute
                counter.case(name.replace("_", " "), *call)
    finally:
        for proxy in running.values():
            proxy.close()
        site.close()
    counter.finish()


if __name__ == "__main__":
    main()
