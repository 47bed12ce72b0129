/*
 * locked_memory - room for keys that is neither swapped out nor written into a core file.
 *
 * Where the limit of the process (ulimit -l) forbids the lock, the log says so once and the memory is given all the same. Thread: any.
 */
#ifndef FEATURES_KMS_LOCKED_MEMORY_H
#define FEATURES_KMS_LOCKED_MEMORY_H

#include <stddef.h>

void *locked_memory_create(size_t bytes); /* zeros */
void locked_memory_destroy(void *memory, size_t bytes); /* wipes it; NULL is fine */

#endif
