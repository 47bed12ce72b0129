#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Draws faults for a cluster of a few machines under load. Acknowledged writes must survive the loss of any one machine, and the
status must agree with what clients experience.

The seed fixes the layout and the faults, but not the kernel's timing. CAIRN_BINARY names another program.
The machines run `cairn server --cluster`, or separate roles with CAIRN_TEST_FORM=roles.
"""
import argparse
import os
import secrets
import time

from tests.harness.counter import Counter
from tests.harness.form import Form
from tests.machines import rounds
from tests.machines.chaos_round import ChaosRound
from tests.machines.checked_workload import CheckedWorkload
from tests.machines.cluster import POSITIONS
from tests.machines.deployment import rig_form, running_cluster
from tests.machines.faults import FAULTS, SUPERVISED_FAULTS
from tests.machines.layout import Layout
from tests.machines.verdicts import Verdicts

SETTLING_SECONDS = 15


def run(options, layout, counter):
    verdicts = Verdicts()
    with running_cluster(layout, keep_logs=options.keep) as cluster:
        positions = [position for position in POSITIONS if cluster.in_position(position)]
        faults = [fault for fault in FAULTS if rig_form() == Form.CLUSTER or fault not in SUPERVISED_FAULTS]
        plans = rounds.draw_rounds(options.seed, positions, options.fault or faults, SETTLING_SECONDS)
        deadline = time.monotonic() + options.seconds
        try:
            with CheckedWorkload(cluster, options.seed) as workload:
                while not verdicts.counts or time.monotonic() < deadline:
                    ChaosRound(cluster, next(plans), verdicts).run()
            verdicts.check("every history is linearizable", workload.check)
        finally:
            verdicts.report(counter)
            cluster.rig.keep_logs |= bool(verdicts.violations)


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=90, help="no round begins after this time (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=int(os.environ.get("CAIRN_SEED", "0")) or secrets.randbelow(1 << 31))
    parser.add_argument("--layout", help="the disks of each machine, such as 2,2,4; 2x1024 is two disks of 1,024 MiB (default: drawn)")
    parser.add_argument("--scheme", help="with --layout: the erasure scheme (default: 4+2)")
    parser.add_argument("--zones", default="", help="with --layout: the zone of each machine, such as a,b,c")
    parser.add_argument("--fault", nargs="+", choices=FAULTS, metavar="NAME", help=f"draw only these of {', '.join(FAULTS)}")
    parser.add_argument("--keep", action="store_true", help="keep the logs even if all is well")
    options = parser.parse_args()
    if not options.layout:
        if options.scheme or options.zones:
            parser.error("--scheme and --zones need --layout")
        return options, rounds.draw_layout(options.seed)
    try:
        layout = Layout(options.layout, options.scheme or "4+2", options.zones)
    except ValueError as error:
        parser.error(str(error))
    if layout.parity_shards == 0 or sum(map(len, layout.disks_mib)) < layout.data_shards + layout.parity_shards:
        parser.error("the scheme needs parity, and a disk for each shard")
    return options, layout


def main():
    options, layout = arguments()
    faults = f" --fault {' '.join(options.fault)}" if options.fault else ""
    print(f"To repeat it: CAIRN_TEST_FORM={rig_form()} tests/machines/machine_chaos.py --seconds {options.seconds} "
          f"--seed {options.seed} {layout.arguments}{faults}")
    counter = Counter("machine_chaos")
    counter.case("the status is ok after each round, and no process crashes", run, options, layout, counter)
    counter.finish()


if __name__ == "__main__":
    main()
