/* FUNCTION is one of the names in the header. Keys and hashes are little-endian, as all supported processors are. */
extern "C" {
#include "features/migration/disks/highway_hash.h"
}

#include <highwayhash/highwayhash.h>
#include <string.h>

void FUNCTION(const uint8_t key[HIGHWAY_HASH_BYTES], const uint8_t *bytes, size_t len, uint8_t ret_hash[HIGHWAY_HASH_BYTES])
{
    alignas(32) highwayhash::HHKey words;
    highwayhash::HHResult256 hash;
    memcpy(words, key, sizeof(words));
    highwayhash::HHStateT<HH_TARGET> state(words);
    highwayhash::HighwayHashT(&state, reinterpret_cast<const char *>(bytes), len, &hash);
    memcpy(ret_hash, hash, sizeof(hash));
}
