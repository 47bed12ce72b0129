/*
 * iam_shapes - entities, paths and documents as IAM writes and reads them (S3-SURFACE 6).
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_SHAPES_H
#define FEATURES_IDENTITY_IAM_IAM_SHAPES_H

#include "features/identity/iam/iam_call.h"

#define IAM_ROLE_SECONDS_LEAST 3600u

enum iam_detail { IAM_BRIEF, IAM_WHOLE }; /* lists have neither tags nor boundaries */

struct slice iam_path(const struct identity *identity);
void iam_entity_write(struct iam_call *call, const char *element, const struct identity *identity, enum iam_detail detail);
void iam_members_write(struct iam_call *call, const struct identity *identity, enum iam_detail detail); /* without an element around */
void iam_tags_write(struct enc *out, struct slice pairs);
void iam_document_write(struct enc *out, const char *element, struct slice text);

/* *path stays as it is where none is given; "/" makes it empty. */
bool iam_path_read(struct iam_call *call, const char *parameter, struct slice *path);
/* Of a user, group, role or policy that is to be called so. */
bool iam_new_name_read(struct iam_call *call, const char *parameter, struct slice *ret_name);
bool iam_description_read(struct iam_call *call, struct slice *description); /* stays likewise */
bool iam_document_read(struct iam_call *call, const char *parameter, enum policy_kind kind, struct slice *ret_text);
/* The parameter IfRevision, against the document that is about to be replaced. */
bool iam_revision_check(struct iam_call *call, struct slice document);
/* "true" or "false", which is also what none means. */
bool iam_flag_read(struct iam_call *call, const char *parameter, bool *ret_flag);
/* Which of the words, behind which is NULL; none is the first. */
bool iam_choice_read(struct iam_call *call, const char *parameter, const char *const *words, size_t *ret_index);

#endif
