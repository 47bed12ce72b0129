/*
 * local_source - a migration's source that this process reads itself, in place of an S3 service.
 *
 * It is a remote like any other, whose URL has a reserved name. It answers the same calls, so whatever checks a service's answers checks
 * its answers too. The results are those of remote_pool.h.
 */
#ifndef FEATURES_REMOTE_POOL_LOCAL_SOURCE_H
#define FEATURES_REMOTE_POOL_LOCAL_SOURCE_H

#include "features/remote/remote_listing.h"

#define LOCAL_SOURCE_REMOTE "minio-disks"
#define LOCAL_SOURCE_HOST   LOCAL_SOURCE_REMOTE ".invalid"

struct local_download;
struct remote;

struct local_freeing {
    struct slice bucket, key;
    const struct remote_page *history; /* each of these versions is safe elsewhere */
    unsigned parity;                   /* that all their copies have */
};

struct local_source {
    /* Sets the call's status and answer. If it is for an object's bytes, it gives a download. */
    void (*answer)(const struct local_source *source, struct s3_call *call, struct local_download **ret_download);
    /* A job gets an entry for a key whose versions are in doubt, so that it can report that key and go on. */
    enum errc (*list)(const struct local_source *source, const struct remote_listing *listing, bool is_job, struct arena *arena,
                      struct remote_page *ret, struct error *e);
    enum errc (*read)(struct local_download *download, struct slice *ret_bytes, struct error *e); /* empty at the end */
    void (*download_end)(struct local_download *download);

    /* True from before the first key is freed, and for good. A key that the source lacks is then no sign of a deletion. */
    bool (*is_being_freed)(const struct local_source *source);
    enum errc (*freeing_check)(const struct local_source *source, struct error *e); /* TIMEOUT: nothing may be freed for now */
    /* Also CONFLICT: it has other versions. EXISTS: the originals have more parity. UNSUPPORTED: one cannot be read. IO. */
    enum errc (*key_free)(const struct local_source *source, const struct local_freeing *freeing, struct error *e);
};

const struct local_source *remote_local_source(const struct remote *remote); /* NULL: it is a service, or this process has none */
bool remote_is_being_freed(const struct remote *remote);

#endif
