title: Nodes and machines
description: These routes require a cluster.
routes:
  GET nodes:
    summary: Lists a cluster's processes.
    returns: NodeList
  POST nodes/state:
    summary: Changes a storage node's state.
    body:
      node: string -- A name, or the beginning of an id.
      state: NodeState
      dry_run?: boolean
    returns: NodeChange
    errors:
      409: The message explains why the change is not possible.
  POST tokens:
    summary: Creates a join token, which cannot be retrieved again.
    body:
      role: Role
      expires_minutes: integer -- From 1 to 10,080.
    returns: Token
  GET storage/nodes:
    summary: Lists a cluster's processes. It accepts the storage key.
    returns: NodeList
  POST storage/nodes/state:
    summary: Retires a storage node, as a restricted `nodes/state`. It accepts the storage key.
    body:
      node: string
      state: enum(draining, removed)
      dry_run?: boolean
    returns: NodeChange
    errors:
      409: The node still reports, or no other node has taken its place.
  POST storage/tokens:
    summary: Creates a join token for a storage node. It accepts the storage key.
    body:
      role: enum(storage-node)
      expires_minutes: integer -- From 1 to 10,080.
    returns: Token
  GET machines:
    summary: Lists a cluster's machines.
    returns: MachineList
  GET machines/ok-to-stop:
    summary: Says whether service would continue without a machine.
    query:
      name: string
    returns:
      name: string
      ok: boolean
      reasons: string[]
  GET zones:
    summary: Lists a cluster's zones, and shows their settings.
    returns: ZoneList
  POST zones:
    summary: Chooses the leader's zone, or limits the bandwidth of repair.
    body:
      leader_zone?: string | null
      repair_bytes_per_second?: integer | null -- At least 1,048,576.
    returns: ZoneList
    errors:
      409: The zone has no voter that may lead, or the cluster is below format level 13.
  GET zones/ok-to-stop:
    summary: Says whether service would continue without a zone.
    query:
      name: string
    returns:
      name: string
      ok: boolean
      reasons: string[]
  POST machines/replace:
    summary: Lets an empty machine replace a lost one. The work continues in the background.
    body:
      name: string
      dry_run?, force?: boolean
    returns: MachineChange
    errors:
      409: The machine is running, or `force` is not set and its disks may have the only copies of unreadable data.
  POST machines/remove:
    summary: Begins to remove a machine. The work continues in the background.
    body:
      name: string
      dry_run?, force?: boolean
    returns: MachineChange
  GET metadata:
    summary: Lists voters and standbys. It also works without a leader.
    returns: Quorum
  POST metadata/promote:
    summary: Makes a standby a voter.
    body: MemberChoice
    returns: MemberChange
  POST metadata/remove:
    summary: Removes a metadata node.
    body: MemberChoice
    returns: MemberChange

types:
  NodeState: enum(in, draining, maintenance, removed)
  NodeList:
    nodes: Node[]
  Node:
    id: Id
    name, zone, rack: string
    witness?: boolean -- Whether it runs on a witness.
    role: Role
    state: NodeState | enum(unknown)
    address: string -- It is empty for a gateway.
    version: string -- Its release. It is empty while the process is not reporting.
    commit: string -- The first 12 digits of the commit that it was built from. It is empty if that is unknown, as before 0.10.0.
    level: integer | null -- Its highest format level, or null while it is not reporting.
    heartbeat_age_seconds: integer | null -- Null if there has been no heartbeat since the voter started.
  NodeChange:
    node: Id
    name: string
    state: NodeState
    (include): Drain
  Token:
    token: string
    role: Role
    expires_minutes: integer

  MachineState: enum(online, degraded, offline, maintenance, draining, replacing, removing) -- `degraded` means that a process or disk is
    missing, or that its voter is not working.
  VoterCondition: enum(working, offline, forked, stalled, behind, full) -- See docs/reference/status.md.
  Fork:
    (about): A majority of the voters was rolled back, and acknowledged changes are missing. See docs/guides/restore.md.
    witness: string -- The machine or process that has proved it.
  MachineList:
    supervised: boolean -- Whether the cluster runs `cairn server --cluster`.
    erasure: Scheme -- The default scheme.
    usable_bytes: integer -- With that scheme, as in `capacity` of the status.
    shares_filesystem?: boolean -- Likewise.
    scheme_survives_machine, needs_salvage: boolean
    scheme_survives_zone?: boolean -- It is false with fewer than three zones.
    durability_rule?: DurabilityRule
    forked: boolean -- Whether a rollback of the voters awaits its salvage.
    planning: boolean -- Whether placement groups are about to change.
    epoch, authority_step: integer -- Counters with which machines notice a recovery, and a rotation of the certificate authority.
    level: integer -- The cluster's format level.
    removed: Id[] -- Removed processes.
    machines: Machine[]
  Machine:
    name: string -- The name that its processes share.
    zone?: string
    witness?: boolean -- Whether it only votes. Its storage node has no disks.
    state: MachineState
    metadata: enum(leader, voter, standby) | null
    size_bytes?, free_bytes?: integer -- As in `capacity` of the status, except that the size includes offline disks.
    processes: MachineProcess[]
    disks[]:
      id, node: Id
      path: string
      online, failed, slow: boolean
      total_bytes, free_bytes, dead_bytes: integer
  MachineProcess:
    (include): Node
    running: boolean
    votes?, leads?: boolean -- Only for a metadata node.
    condition?: VoterCondition -- Only for a metadata node. One that is stalled or full may still be `running`.
    full?: boolean -- Only for a metadata node. Whether its disk is full, whatever its condition. It is false while the node is offline.
    mirrors?: integer -- Only for a metadata node. The number of disks that hold its log, or 0 if it has not said.
    salvaged?: boolean -- Only for a metadata node with another history. If it is true, the node can be replaced.
    intent?: enum(replace, remove) -- Only for a departing storage node.
    shards?: integer -- Only for a departing storage node.
  Zone:
    name: string -- It is empty for the processes without a zone.
    nodes, nodes_offline: integer -- Storage nodes, without those of witnesses.
    witnesses, witnesses_offline: integer
    voters: integer -- With standbys.
    leads: boolean
    offline: boolean -- Whether all its storage nodes are offline, so that their data is not rebuilt automatically.
    maintenance: boolean -- Whether one of them is in maintenance.
  ZoneList:
    zones: Zone[]
    leader_zone: string | null
    repair_bytes_per_second: integer | null
    durability_rule: DurabilityRule
  MachineChange:
    node: Id -- Its storage node.
    name: string
    state: enum(replacing, removing)
    (include): Drain

  Quorum:
    leads: boolean -- Whether the answering voter is the leader.
    level: integer -- The cluster's format level.
    term, commit_index, applied_index: integer
    members: Member[]
  Member:
    (about): The optional fields are absent if the voter does not know the member's id.
    node: string -- Its id.
    name, address: string -- It is empty if the voter does not know it.
    role: enum(voter, stand-by)
    leads: boolean
    entries_behind: integer | null -- Null if it is unknown, as it always is at a follower.
    version?, commit?: string
    level?: integer | null
    reachable?: boolean
  MemberChoice:
    node: string -- A name, or the beginning of an id.
  MemberChange:
    node: Id
    name: string
    role: enum(voter, removed)
