/* object_listing - visits the objects or versions under a prefix, with one page in memory at a time. */
#ifndef TOOLS_CLI_OBJECTS_OBJECT_LISTING_H
#define TOOLS_CLI_OBJECTS_OBJECT_LISTING_H

#include "tools/cli/objects/s3_session.h"

enum listed_kind { LISTED_OBJECT, LISTED_FOLDER, LISTED_DELETE_MARKER };

/* Valid during the visit. A text that does not apply is NULL. */
struct listed_entry {
    enum listed_kind kind;
    const char *key, *modified, *etag, *storage_class, *version_id;
    uint64_t size_bytes, modified_ms;
    bool is_latest;
};

enum listing_scope {
    LISTING_KEY,    /* only the key itself */
    LISTING_FOLDER, /* keys that begin with it, grouped at the next slash */
    LISTING_TREE,   /* all keys that begin with it */
};

typedef enum errc (*listing_visit_fn)(void *data, const struct listed_entry *entry, struct error *e); /* an error ends the listing */

struct object_listing {
    const struct object_url *url;
    enum listing_scope scope;
    bool has_versions;
    listing_visit_fn visit;
    void *data;
    bool outlasts_interrupt;
};

MUST_CHECK enum errc object_listing_run(struct s3_session *session, const struct object_listing *listing, struct error *e);
/* For a name as it was typed, which can be an object, a folder, or both. The scope applies to the folder. NOT_FOUND: it is neither. */
MUST_CHECK enum errc object_listing_run_named(struct s3_session *session, const struct object_listing *listing, struct error *e);

typedef enum errc (*bucket_visit_fn)(void *data, const char *name, const char *created, struct error *e);
MUST_CHECK enum errc bucket_listing_run(struct s3_session *session, bucket_visit_fn visit, void *data, struct error *e);

#endif
