#!/usr/bin/env python3
"""Writes a page at each path of the manual that release 0.9.0 prints, with a link to its successor. The installation runs this.

    tools/dev/moved_pages.py FOLDER

That release names these pages in its messages, man pages and chart, and these sections in its alerts and examples.
"""
import sys
from pathlib import Path

SUCCESSORS = {
    "ADMIN-API.md": "reference/admin-api.md",
    "AS-CODE.md": "operate/as-code.md",
    "AUDIT.md": "features/audit.md",
    "CHANGES.md": "features/change-feed.md",
    "CONFIGURATION.md": "reference/configuration.md",
    "COSI.md": "operate/cosi.md",
    "EDGE.md": "features/caching.md",
    "EVENTS.md": "features/events.md",
    "FEDERATION.md": "features/federation.md",
    "FROM-MINIO.md": "start/from-minio.md",
    "IDENTITIES.md": "features/users.md",
    "INVENTORY.md": "features/inventory.md",
    "KMS.md": "features/kms.md",
    "KUBERNETES.md": "operate/kubernetes.md",
    "MASTER-KEY.md": "operate/master-key.md",
    "MONITORING.md": "operate/monitoring.md",
    "QUOTAS.md": "features/quotas.md",
    "REPLICATION.md": "features/replication.md",
    "SITES.md": "features/sites.md",
    "TRANSFORMS.md": "features/transforms.md",
}
ALERTS_BY_SECTION = {
    "A process is down": ["CairnProcessDown", "CairnStoreDown", "CairnNotReady"],
    "Open files run out": ["CairnOpenFilesNearLimit"],
    "A certificate ends": ["CairnCertificateEnds", "CairnAuthorityEnds"],
    "Requests fail or are slow": ["CairnRequestsFail", "CairnRequestsSlow"],
    "Overload": ["CairnOverloaded"],
    "Space runs out": ["CairnWritesRefused", "CairnDiskNearlyFull", "CairnDiskFull", "CairnStoreFillsUp"],
    "A quota is full": ["CairnQuotaFull"],
    "A disk is lost": ["CairnDiskDown"],
    "Data is not at full strength": ["CairnRepairStalls", "CairnDataUnreadable"],
    "A check is late or has findings": ["CairnScrubLate", "CairnFsckFindings", "CairnFsckLate"],
    "Voters are in trouble": ["CairnNoLeader", "CairnLeaderChangesOften", "CairnMetadataBehind", "CairnMetadataDiskSlow"],
    "Changes wait or are lost": ["CairnChangesWait", "CairnJournalNearlyFull", "CairnChangesLost", "CairnEventsPassedOver",
                                 "CairnReplicationFails", "CairnSiteBehind"],
    "Records of a log are lost": ["CairnAuditLost", "CairnAccessLogLost"],
    "A key service fails": ["CairnKeyServiceFails"],
    "Lifecycle rules": ["CairnLifecycleWaits"],
    "Rules do not fit": ["CairnServerOlderThanRules", "CairnScrapeMislabeled"],
}
OPERATIONS_START = """# Operations

This page has been split into [one page per task](README.md#operate). The messages and alerts of releases up to format level 10
refer to the sections below.

## Runbooks

See [Deploy a cluster](operate/deploy-cluster.md) and [Restore the metadata](operate/restore.md).

## A balancer

See [Put a load balancer in front of the gateways](operate/load-balancer.md).
"""


def pages() -> dict[str, str]:
    operations = OPERATIONS_START
    for title, alerts in ALERTS_BY_SECTION.items():
        operations += f"\n## {title}\n\n" + "".join(f"- [{alert}](operate/alerts.md#{alert.lower()})\n" for alert in alerts)
    return {"OPERATIONS.md": operations} | {name: f"This page has moved to [{path}]({path}).\n" for name, path in SUCCESSORS.items()}


def main() -> None:
    folder = Path(sys.argv[1])
    folder.mkdir(exist_ok=True)
    for name, text in pages().items():
        (folder / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
