title: Master key, recovery file and certificates
description: All `master-key` routes return the state of the answering process. A 409 explains why a change is not possible.
routes:
  GET master-key:
    summary: Shows how the master key is stored.
    returns: MasterKey | UnknownMasterKey
  POST master-key/rotate:
    summary: Rotates the master key.
    returns: MasterKey | UnknownMasterKey
  POST master-key/deal:
    summary: Rotates a master key that is split among the voters.
    returns: MasterKey | UnknownMasterKey
  POST master-key/split:
    summary: Splits the master key among the voters.
    body:
      recovery: RecoveryProof
    returns: MasterKey
  POST recovery/export:
    summary: Exports the recovery file.
    returns:
      file: string -- It is encrypted with the root secret key.
  POST recovery/check:
    summary: Checks a recovery file.
    body:
      proof: RecoveryProof
      has_ca: boolean -- Whether the file holds the certificate authority.
      generation: integer -- Of the root keys in the file.
    returns:
      has_current_root_keys: boolean
      cluster_id: Id
    errors:
      409: The file does not match the store.
  GET ca:
    summary: Shows a cluster's certificate authority.
    returns: Authority
  POST ca/rotate:
    summary: Starts a rotation of the certificate authority.
    returns: Authority

types:
  MasterKey:
    kept: enum(shares, file, service, clear, cluster) -- `cluster` is for a standby that asks the voters.
    id: string | null
    threshold: integer | null -- The number of shares needed.
    holders: integer
    held_by: enum(directories, voters, machines)
    file: string | null -- The key file.
    settled: boolean -- Whether every holder has this key and no other.
    advice: string | null
  UnknownMasterKey:
    (about): An empty object, in the first moments of a machine of `cairn server --cluster`.
  RecoveryProof: string -- It proves that the caller has the recovery file. It is the first 8 bytes, in hex, of the HMAC-SHA-256 of the
    string `recovery file`, keyed with the cluster secret.
  Authority:
    generation: integer
    phase: enum(settled, trusting, reissuing)
    expires_seconds: integer -- When its certificate expires, in seconds since 1970.
    days_left: integer
    waiting_for: string[] -- Processes that have not completed the current step of a rotation.
