/* version_cipher - the cipher of a store's version ids (gateway/s3/version_id.h). */
#ifndef SERVER_VERSION_CIPHER_H
#define SERVER_VERSION_CIPHER_H

#include "common/base/crypto/block_cipher.h"
#include "common/secrets/credentials.h"

struct block_cipher *version_cipher_derive(const struct credentials *credentials); /* gives */

#endif
