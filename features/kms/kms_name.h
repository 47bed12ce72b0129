/* kms_name - what a key may be called, and what the records of keys and aliases are. Pure. */
#ifndef FEATURES_KMS_KMS_NAME_H
#define FEATURES_KMS_KMS_NAME_H

#include "common/base/env.h"
#include "features/kms/kms_fault.h"
#include "features/kms/kms_record.h"

#define KMS_ID_BYTES 16
#define KMS_ID_TEXT_BYTES 37 /* a UUID and its terminator */
#define KMS_ALIAS_BYTES_MAX 250 /* without "alias/" */
#define KMS_DEFAULT_ALIAS "aws/s3"

/* Borrows the text. */
struct kms_name {
    struct slice account; /* of an ARN; else empty */
    struct slice alias;   /* without "alias/"; empty: it is an id */
    uint8_t id[KMS_ID_BYTES];
};

/* An id, alias/NAME, the ARN of either in any region, or NAME alone. Empty: the default key. */
bool kms_name_parse(struct slice text, struct kms_name *ret);
bool kms_alias_may_be_made(struct slice name, struct kms_fault *fault); /* name: with "alias/" */

void kms_id_text(const uint8_t id[KMS_ID_BYTES], char ret_text[KMS_ID_TEXT_BYTES]);
void kms_id_make(struct env *env, uint8_t ret_id[KMS_ID_BYTES]);
/* It follows from the account's canonical id: two processes that make the default key at once make one record. */
void kms_id_of_default(struct slice canonical_id, uint8_t ret_id[KMS_ID_BYTES]);

void kms_key_record_name(const uint8_t id[KMS_ID_BYTES], char ret_name[KMS_RECORD_NAME_BYTES]);
void kms_alias_record_name(struct slice canonical_id, struct slice alias, char ret_name[KMS_RECORD_NAME_BYTES]);

#endif
