/* kms_static_key - recognizes the KMS key that a start has created for the name in MINIO_KMS_SECRET_KEY. */
#ifndef FEATURES_KMS_KMS_STATIC_KEY_H
#define FEATURES_KMS_KMS_STATIC_KEY_H

#define KMS_STATIC_KEY_DESCRIPTION "Named by MINIO_KMS_SECRET_KEY"

#endif
