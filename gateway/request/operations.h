/*
 * operations - the first state of every handler of this folder; see the file of the same name for each.
 */
#ifndef GATEWAY_REQUEST_OPERATIONS_H
#define GATEWAY_REQUEST_OPERATIONS_H

#include "gateway/request/handler_request.h"

request_step bucket_list;        /* bucket_list.c */
request_step bucket_create;      /* bucket_create.c */
request_step bucket_head;        /* bucket_head.c: HeadBucket, GetBucketLocation, GetBucketVersioning */
request_step bucket_location;
request_step bucket_versioning;
request_step bucket_versioning_put; /* bucket_versioning_put.c */
request_step bucket_lock;        /* bucket_lock.c: the object lock configuration */
request_step bucket_lock_put;
request_step bucket_delete;      /* bucket_delete.c */
request_step bucket_document_put; /* bucket_document.c: all documents but access control and object lock */
request_step bucket_document_get;
request_step bucket_document_delete;
request_step bucket_document_list;
request_step bucket_policy_put;  /* bucket_policy.c */
request_step bucket_policy_get;  /* also GetBucketPolicyStatus */
request_step bucket_policy_delete;
request_step objects_list;       /* objects_list.c: v1 and v2 */
request_step versions_list;      /* versions_list.c */
request_step object_put;         /* object_put.c */
request_step object_post;        /* object_post.c */
request_step object_get;         /* object_get.c: GET and HEAD */
request_step object_get_attributes; /* object_get_attributes.c */
request_step part_get;           /* part_get.c */
request_step object_delete;      /* object_delete.c */
request_step objects_delete;     /* objects_delete.c */
request_step annotations_list, annotation_get, metadata_tables_get, directory_buckets_list; /* absent_features.c */
request_step object_tagging;     /* object_tagging.c */
request_step object_tagging_put;
request_step object_tagging_delete;
request_step object_retention;   /* object_lock.c */
request_step object_retention_put;
request_step object_legal_hold;
request_step object_legal_hold_put;
request_step bucket_notification_put; /* bucket_notification.c: r->state is the checked document, r->out its text */
request_step bucket_replication_put;  /* bucket_replication.c: likewise */
request_step bucket_replication_delete;
request_step replica_attributes_put;  /* replica_request.c */
request_step bucket_changes;     /* bucket_changes.c */
request_step bucket_archive;     /* bucket_archive.c */
request_step bucket_watch;       /* bucket_watch.c */
request_step object_copy;        /* object_copy.c */
request_step object_rename;      /* object_rename.c */
request_step object_restore;     /* object_restore.c */
request_step object_encryption_update; /* object_encryption.c */
request_step upload_create;      /* upload_create.c */
request_step upload_part;        /* upload_part.c */
request_step upload_part_copy;   /* upload_part_copy.c */
request_step upload_complete;    /* upload_complete.c */
request_step upload_abort;       /* upload_abort.c */
request_step upload_parts_list;  /* upload_parts_list.c: ListParts */
request_step uploads_list;       /* uploads_list.c: ListMultipartUploads */
request_step bucket_acl_get;     /* bucket_acl.c */
request_step bucket_acl_put;
request_step object_acl_get;     /* object_acl.c */
request_step object_acl_put;
request_step account_block_put;  /* account_block.c */
request_step account_block_get;
request_step account_block_delete;
request_step resource_tags_list; /* resource_tags.c: a bucket's, through S3 Control */
request_step resource_tags_add;
request_step resource_tags_remove;

/* A caller without s3:ListAllMyBuckets is shown the buckets that it may list, as on MinIO. */
bool bucket_list_is_filtered(const struct request *r);

/* For a request with S3_SEALED_HEADER (replica_sealed.c); NULL for any other. */
const struct handler *replica_sealed_handler(const struct s3_request *request);

#endif
