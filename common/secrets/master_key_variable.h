/* master_key_variable - MinIO's variable for a key that the operator holds, as NAME:BASE64. */
#ifndef COMMON_SECRETS_MASTER_KEY_VARIABLE_H
#define COMMON_SECRETS_MASTER_KEY_VARIABLE_H

#define MASTER_KEY_VARIABLE "MINIO_KMS_SECRET_KEY"
/* In place of a key file's path, it makes master_key_file_read() read the variable. */
#define MASTER_KEY_VARIABLE_PATH "$" MASTER_KEY_VARIABLE

#endif
