/* highway_hash - the 256-bit HighwayHash that precedes each block on MinIO's drives. The library has it only for C++. Pure. */
#ifndef FEATURES_MIGRATION_DISKS_HIGHWAY_HASH_H
#define FEATURES_MIGRATION_DISKS_HIGHWAY_HASH_H

#include <stddef.h>
#include <stdint.h>

#define HIGHWAY_HASH_BYTES 32

/* tools/dev/cmake/highway_hash.cmake compiles highway_hash.cc once for each. The second exists only on x86-64, and needs AVX2. */
void highway_hash_baseline(const uint8_t key[HIGHWAY_HASH_BYTES], const uint8_t *bytes, size_t len, uint8_t ret_hash[HIGHWAY_HASH_BYTES]);
void highway_hash_avx2(const uint8_t key[HIGHWAY_HASH_BYTES], const uint8_t *bytes, size_t len, uint8_t ret_hash[HIGHWAY_HASH_BYTES]);

#endif
