#include "server/version_cipher.h"

#include "common/base/mem.h"
#include "gateway/request/handlers.h"

struct block_cipher *version_cipher_derive(const struct credentials *credentials)
{
    uint8_t key[GATEWAY_VERSION_KEY_BYTES];
    credentials_derive(credentials, "version id", key, sizeof(key));
    struct block_cipher *cipher = block_cipher_create(key);
    mem_wipe(key, sizeof(key));
    return cipher;
}
