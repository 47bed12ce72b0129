"""What bench_peers.py found, as a section of the summary report and a page of all figures. seen[workload][server] has those of each round."""
import statistics

import document
import warp

AT_REST = "4KiB, left alone"
FIGURES = ["objects/s", "MiB/s", "p50 ms", "p99 ms", "CPU s per 1,000", "CPU s per GiB", "peak MiB", "disk bytes per byte"]
# Cairn's figure as a multiple of MinIO's: at least this for rates, at most this for what is used.
TARGETS = [("PUT 4KiB", "objects/s", 8), ("GET 4KiB", "objects/s", 4), ("STAT 4KiB", "objects/s", 4), ("PUT 1MiB", "objects/s", 4),
           ("PUT 10MiB", "objects/s", 4), ("PUT 1MiB, opaque ETags", "objects/s", 4), ("PUT 10MiB, opaque ETags", "objects/s", 4),
           ("GET 10MiB", "objects/s", 1.3), ("DELETE 4KiB", "objects/s", 6),
           ("LIST 100,000 keys", "objects/s", 8), ("PUT 4KiB", "CPU s per 1,000", 1 / 10), ("GET 4KiB", "CPU s per 1,000", 1 / 10),
           ("LIST 100,000 keys", "CPU s per 1,000", 1 / 30), ("PUT 1MiB", "CPU s per GiB", 1 / 2), ("PUT 10MiB", "CPU s per GiB", 1 / 2),
           ("PUT 1MiB, opaque ETags", "CPU s per GiB", 1 / 4), ("PUT 10MiB, opaque ETags", "CPU s per GiB", 1 / 4),
           ("GET 10MiB", "CPU s per GiB", 0.6),
           (AT_REST, "disk bytes per byte", 1 / 5)]
TARGETS_HEAD = ["| beside | workload | figure | times the other's | target | reached |", "|---|---|---|---|---|---|"]
HARDWARE_SHARE = 0.7
BEHIND = 1.5  # at most so many times slower than one that does not sync; never slower than one that does


def number(value):
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def spread(values):
    """The median, and the least and the most."""
    text = number(statistics.median(values))
    return text if len(values) == 1 else f"{text} ({number(min(values))} to {number(max(values))})"


def ratios(ours, theirs, figure):
    """Cairn's figure as a multiple of the peer's, round by round; empty where one of them has none."""
    return [our[figure] / their[figure] for our, their in zip(ours, theirs) if our.get(figure) and their.get(figure)]


def target_row(beside, workload, figure, values, target, share=None):
    """share: of what the hardware allows; enough of it will do where the target is missed."""
    middle, is_rate = statistics.median(values), figure == "objects/s"
    reached, why = middle >= target if is_rate else middle <= target, ""
    if not reached and share is not None:
        reached, why = share >= HARDWARE_SHARE, f": {share:.0%} of the hardware's limit"
    return (f"| {beside} | {workload} | {figure} | {spread(values)} | {'at least' if is_rate else 'at most'} {target:.3g} | "
            f"{'yes' if reached else '**no**'}{why} |")


def hardware_share(runs, workload, figure, least):
    """least: limits.section(). None: it is not known, as for small objects, whose clients differ too much."""
    verb, size = workload.split()[:2]
    limit = least.get(f"{verb} 10MiB") if size in ("1MiB", "10MiB") and figure == "objects/s" else None
    return statistics.median(run["MiB/s"] for run in runs["cairn"]) / limit if limit else None


def minio_rows(seen, least):
    rows = []
    for workload, figure, target in TARGETS:
        values = ratios(seen[workload]["cairn"], seen[workload].get("minio", []), figure) if workload in seen else []
        share = hardware_share(seen[workload], workload, figure, least) if values else None
        rows += [target_row("minio", workload, figure, values, target, share)] if values else []
    ours, theirs = (max(run.get("peak MiB", 0) for runs in seen.values() for run in runs.get(name, [])) for name in ("cairn", "minio"))
    return rows + ([target_row("minio", "all", "peak MiB", [ours / theirs], 1 / 2)] if theirs else [])


def slowest_row(seen, peer, target):
    """The workload in which Cairn is slowest beside the peer stands for all of them."""
    found = {workload: ratios(runs["cairn"], runs.get(peer, []), "objects/s") for workload, runs in seen.items()}
    found = {workload: values for workload, values in found.items() if values}
    if not found:
        return []
    slowest = min(found, key=lambda workload: statistics.median(found[workload]))
    return [target_row(peer, f"{slowest}, the slowest of {len(found)}", "objects/s", found[slowest], target)]


def targets_table(seen, syncs, least):
    lines = list(TARGETS_HEAD)
    for peer in syncs:
        if peer == "minio":
            lines += minio_rows(seen, least)
        elif peer != "cairn":
            lines += slowest_row(seen, peer, 1 if syncs[peer] >= 1 else 1 / BEHIND)
    if AT_REST in seen:
        used = [run["disk bytes per byte"] for run in seen[AT_REST]["cairn"]]
        lines.append(target_row("the objects' bytes", AT_REST, "disk bytes", used, 2.2))
    return lines


def figures_table(seen):
    lines = ["| workload | server | " + " | ".join(FIGURES) + " | failed |", "|---" * (len(FIGURES) + 3) + "|"]
    for workload, runs in seen.items():
        for name, theirs in runs.items():
            cells = []
            for figure in FIGURES:
                values = [run[figure] for run in theirs if figure in run]
                times = ratios(runs["cairn"], theirs, figure) if name != "cairn" else []
                cells.append((spread(values) if values else "-") + (f"; **{spread(times)}**" if times else ""))
            lines.append(f"| {workload} | {name} | " + " | ".join(cells) + f" | {sum(run['failed'] for run in theirs)} |")
    return lines


def figures_page(options, seen, cut):
    lost = [f"Cut off after {warp.SECONDS_MAX} s: {', '.join(cut)}."] if cut else []
    return ["# Beside other servers: all figures", "", document.source("make bench-peers", options.data), "",
            f"The client is minio/warp {warp.VERSION}, which signs bodies in chunks. The servers took turns, each on empty directories,",
            f"{options.seconds} s a workload. Rounds: {options.rounds}; one of the listing and of the disk bytes of servers left alone.",
            "Each cell is the median (least to most), and in bold Cairn's as a multiple of it.",
            "CPU seconds are the server's own, during the measured requests; peak memory counts from warp's preparation on. Disk bytes are",
            f"counted right after the PUTs, and for small objects also once no server changes its folder any more ({AT_REST}):",
            "Cairn packs them by then.",
            *lost, "", *figures_table(seen)]


def section(link, kinds, versions, syncs, seen, least):
    return ["## Beside other servers", "", f"{document.source('make bench-peers')} All figures: {link}.", "",
            "| server | version | how it keeps an object | syncs for each 4 KiB PUT, 16 at a time |", "|---|---|---|---|",
            *(f"| {kind.name} | {versions[kind.name]} | {kind.keeps} | {syncs[kind.name]:.2f} |" for kind in kinds), "",
            *targets_table(seen, syncs, least)]
