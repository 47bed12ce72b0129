/*
 * dir_ballast - the files with which a directory survives a limit that nothing shows (docs/formats/data-dir.md).
 *
 * `ballast.tmp` holds space until a write is refused. `limit` then records how much the directory may hold, for the next start and for the
 * machine's other processes. `dir` is an open directory. No file stays open. Thread: any that may block.
 */
#ifndef COMMON_IO_DIR_BALLAST_H
#define COMMON_IO_DIR_BALLAST_H

#include <stdbool.h>
#include <stdint.h>

#define DIR_BALLAST_NAME       "ballast.tmp"
#define DIR_BALLAST_LIMIT_NAME "limit"
#define DIR_BALLAST_STEP_BYTES (UINT64_C(8) << 20)

uint64_t dir_ballast_bytes(int dir);
/* Adds one step. Returns 0 or an errno. */
int dir_ballast_grow(int dir);
void dir_ballast_shrink(int dir, uint64_t kept_bytes);

/* It changes when the file `limit` does, and is 0 while there is none. It reads nothing. */
uint64_t dir_ballast_limit_stamp(int dir);
/* 0 if the file cannot be read, which leaves no room. */
uint64_t dir_ballast_limit_read(int dir);
bool dir_ballast_limit_write(int dir, uint64_t limit_bytes);

#endif
