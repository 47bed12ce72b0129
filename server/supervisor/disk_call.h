/*
 * disk_call - runs a function on a thread of its own, so that its caller can go on if a disk hangs.
 *
 * The function works on a copy of the data, which must not point to anything that the caller frees. Thread: one caller for each call.
 */
#ifndef SERVER_SUPERVISOR_DISK_CALL_H
#define SERVER_SUPERVISOR_DISK_CALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct disk_call;

struct disk_call *disk_call_start(void (*work)(void *data), const void *data, size_t bytes);
/* The copy, once the function has returned. NULL: the time has run out first. */
const void *disk_call_wait(struct disk_call *call, uint64_t wait_ns);
/* The function may still be running. The copy is wiped after it has returned. NULL is fine. */
void disk_call_release(struct disk_call *call);

#endif
