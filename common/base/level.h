/*
 * level - what a program can say to the others of its cluster, as one number.
 *
 * A release that adds a command, a request, a field of an answer or an effect of a command has the next level. A process names
 * its own in each HELLO; that of the cluster stands in the metadata and is raised when every process has come to it. What is
 * above the cluster's level is not said. Released levels have a set in tests/golden: a change before the next release belongs to the level
 * of that one. The rules: docs/formats/rpc.md, "Levels".
 */
#ifndef COMMON_BASE_LEVEL_H
#define COMMON_BASE_LEVEL_H

#define LEVEL_FIRST 1u /* of metadata that have no record of one */
#define LEVEL_READS 6u   /* followers answer queries */
#define LEVEL_RECORDS 6u /* programs from here on have TLS records of their own, and frames of version 2 */
#define LEVEL_TENANTS  11u /* suspension and limits of accounts, owners of shared resources, authors, read-only snapshots */
#define LEVEL_RECOVERY 11u /* greetings, rotation of the certificate authority, copies of KMS keys, version ids that survive a restore */
#define LEVEL_MINIO    11u /* read events, disabled groups, MinIO's forms of policies and lifecycle rules */
#define LEVEL_MACHINES 12u /* surviving the loss of a machine, and changing the default erasure scheme */
#define LEVEL_MINIO_EXACT 12u /* MinIO's behavior as bucket settings */
#define LEVEL_RUNS        12u /* a read of a shard says how much more of it is wanted */
#define LEVEL_COMPRESSION 12u /* compressed extents, and the settings that ask for them */
#define LEVEL_HISTORY     13u /* the metadata records its leaders, so that a rollback of the voters can be proved */
#define LEVEL_MIRRORS     13u /* a cluster's voter has several directories */
#define LEVEL_MOVED_FROM  13u /* an extent records that a version has left it, so that its shards wait for the backup */
#define LEVEL_NAMES       13u /* the owners of deleted buckets are remembered by name */
#define LEVEL_REMOVALS    13u /* removals are remembered after a restore, so that a salvage does not undo them */
#define LEVEL_SITES       13u /* what sites record for a restore and for a rejoin */
#define LEVEL_REWRITES    13u /* rewrites that weaken data are refused, partly used extents are counted, and so is a job's last page */
#define LEVEL_MINIO_TOOLS 13u /* adapted policies keep their written text; the settings of MinIO's static key and allowed origins */
#define LEVEL_CELL_PARTS    13u /* a read of a shard may ask for a part of one cell */
#define LEVEL_LOST_SHARDS   13u /* a listing of shards may ask for those whose file is missing too */
#define LEVEL_VOTER_SIZES   13u /* every voter tells storage nodes the size of its database */
#define LEVEL_SHARED_MEMORY 13u /* a gateway and a storage node on one machine exchange shards through shared memory */
#define LEVEL_ZONES         13u /* witnesses, the durability rule for zones, and the settings of zones */

unsigned level_ours(void);

#endif
