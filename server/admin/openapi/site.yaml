title: Standby site
description: A 409 means that the site has the wrong role, the format level is below 8, or the other site cannot become a standby.
routes:
  GET site:
    summary: Shows this site's role and progress.
    returns: Site
  POST site:
    summary: Adds a standby site.
    body:
      remote: string
      fence?: boolean
    returns: Site
    errors:
      409: The other store cannot become the standby, or another account replicates to it.
  POST site/promote:
    summary: Promotes this standby site.
    body:
      force?: boolean
    returns: Site
  POST site/switch:
    summary: Starts a switch.
    body:
      reverse_remote?: string -- The other site's remote for this one.
      timeout_seconds?: integer -- Up to an hour.
      dry_run?: boolean
    returns: Site | SitePlan
  POST site/rejoin:
    summary: Starts a rejoin.
    body:
      remote?: string
      reverse_remote?: string -- The other site's remote for this one.
      apply_revocations?: boolean -- Repeats at the other site each change that is a `revocation`. Both sites need level 13.
      dry_run?: boolean
    returns: Site | SitePlan
  GET site/differences:
    summary: Lists what a rejoin would keep.
    query:
      remote?: string
      after?: Cursor
    returns:
      differences: Difference[]
      next: Cursor | null
  POST site/remove:
    summary: Ends the pairing with the other site.
    returns: Site

types:
  Site: PairedSite | LoneSite
  LoneSite:
    role: enum(none)
  PairedSite:
    (about): A standby shows the last report from its primary.
    role: enum(first, stand-by, promoted, replaced, switching, leaving) -- `first` is the primary.
    since: time | null
    remote: string | null -- Only at the primary.
    other_site: Id
    cursor: time | null -- The time up to which everything is mirrored.
    cursor_ms: integer | null
    lag_seconds: integer | null -- The time from the cursor until now, or until the promotion.
    last_contact: time | null
    held_by: string | null -- What holds back the cursor.
    buckets, pending, failed, buckets_left: integer
    deletes_lost: integer -- An upper bound.
    writable: boolean
    fence: boolean -- Whether it would refuse writes once it is replaced.
    epoch: integer -- Each switch or rejoin raises it.
    step: enum(draining, taking-over, handing-over, comparing, rejoining, cleaning, restarting) | null -- Of a switch or rejoin. See
      features/replication/site/README.md.
    next_command: string | null -- The command to run here.
    kept: KeptVersions | null
    stopped: enum(failing, refused, restore-hold, standby-restored, primary-newer, standby-newer, direction-unknown) | null -- Why the
      mirror has stopped, from level 13. `failing` appears after a minute without contact, and may end by itself.
  KeptVersions:
    (about): What rejoins have kept.
    bucket: string
    objects, bytes: integer
  SitePlan:
    (about): The result of a dry run.
    new_primary, kept_bucket: string
    apply_revocations: boolean
    uploads, pending, left_over, kept_keys: integer
    stops[]:
      (about): What stops working at a standby.
      feature, name: string
  Difference:
    kind: enum(unmirrored, superseded, changed, settings, identities, keys, buckets, deleted, only-there)
    bucket: string | null
    name: string
    obstacle?: string -- A rejoin stops at a difference that has one.
    unknown?: boolean -- This row stands for deletes in the bucket that cannot be listed.
    changes?[]:
      (about): How an identity, key or setting differs.
      text: string
      made: enum(here, there, both, unknown)
      revocation: boolean -- It took access away, only here, and a rejoin can repeat it at the other site.
    version_id?: string -- Only for a version, like the following fields.
    size?: integer
    modified?, retain_until?: time | null
    delete_marker?, legal_hold?, event_hold?: boolean
    owner?: string
    lock_mode?: enum(GOVERNANCE, COMPLIANCE) | null
    acl?[]:
      grantee: string
      permission: Permission
