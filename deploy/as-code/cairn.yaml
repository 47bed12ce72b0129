# A cluster of three machines, any one of which may be lost, with a user and her bucket: `cairn apply cairn.yaml`.
# Beside this file: the package (`make deb`) as cairn.deb, and ann.secret (`openssl rand -hex 20 > ann.secret`).
# On the machines: Debian 12, ssh as root or with sudo, and empty disks mounted at these paths.
package: cairn.deb
erasure: 4+2

nodes:
  m1: {address: 10.0.0.1, zone: a, roles: [metadata, storage-node, gateway], disks: [/srv/cairn/d1, /srv/cairn/d2]}
  m2: {address: 10.0.0.2, zone: b, roles: [metadata, storage-node, gateway], disks: [/srv/cairn/d1, /srv/cairn/d2]}
  m3: {address: 10.0.0.3, zone: c, roles: [metadata, storage-node], disks: [/srv/cairn/d1, /srv/cairn/d2]}

classes:
  COPIES: 1+2

users:
  ann:
    policies: [readwrite]
    access_key: ANNKEY123456
    secret_key_file: ann.secret
    quota: {size: 1TB}

buckets:
  photos: {owner: ann, versioning: true, tags: {team: design}}
