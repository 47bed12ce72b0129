/*
 * file_identity - tells a store's own files from copies of them, by what a copy of files cannot preserve.
 *
 * Identities are a JSON object from the id of a disk or voter to [inode, birth time in ns, file system's id]. 0 means unknown.
 * The caller owns the results.
 */
#ifndef SERVER_CLUSTER_FILE_IDENTITY_H
#define SERVER_CLUSTER_FILE_IDENTITY_H

#include "common/base/slice.h"

#include <jansson.h>

#define FILE_IDENTITY_SURVEY_TOPIC "file-identity"

struct server;

/* Of a single server's disks, which must not change meanwhile, or of this voter. Blocks. */
json_t *file_identities_read(const struct server *server);
/* Reads a voter's identity again if another of its folders now stands for it. Only then does it touch a disk, which might hang. */
void file_identities_renew(const struct server *server, json_t *own);
/* Adds those of the other voters that answer. Blocks for up to SURVEY_TIMEOUT_NS. False: no majority is known. */
bool file_identities_survey(struct server *server, json_t *identities);
/* From the setting `disk-inodes`. */
json_t *file_identities_of_inodes(struct slice setting);
/*
 * Whether most have changed; a minority may have moved to new disks. Those that `stored` lacks are left out, because a copy may start with
 * added or replaced ones. They count as unchanged if just one voter is stored, as during an upgrade: it may be the one that has moved.
 */
bool file_identities_differ(const json_t *stored, json_t *present, bool are_voters);

#endif
