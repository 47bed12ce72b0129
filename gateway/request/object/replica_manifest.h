/*
 * replica_manifest - what one Cairn tells another of a version beyond what S3 can say (docs/formats/replication.md). Pure.
 */
#ifndef GATEWAY_REQUEST_OBJECT_REPLICA_MANIFEST_H
#define GATEWAY_REQUEST_OBJECT_REPLICA_MANIFEST_H

#include "gateway/s3/version_id.h"

#define REPLICA_MANIFEST_BYTES_MAX (64u << 10)

struct replica_manifest {
    bool is_mirror;                  /* of a site: only then a null version stays one, and owner and ACL count */
    bool null_version;
    bool seals_tags;                 /* of a mirror: they are sealed at the first site */
    bool is_imported;                /* as in meta_replica: its id and ETag may have another store's form */
    char id[VERSION_ID_TEXT_BYTES];  /* of a null version too */
    uint64_t mtime_ms, origin;
    struct slice etag, owner;
    struct meta_attributes attributes;
};

void replica_manifest_encode(struct enc *out, const struct replica_manifest *in);
/* Borrows the bytes. False: they are none, or say what no version can have. */
bool replica_manifest_decode(struct slice bytes, struct replica_manifest *ret);

#endif
