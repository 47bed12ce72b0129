/*
 * dir_pattern - "/mnt/d{1...6}" stands for six directories, as on MinIO's command line; a shell leaves three points alone.
 *
 *   {1...6}     numbers that rise        {01...12}   with as many digits as the first has
 *   {a...f}     single small letters     several in one text: every combination, the last one changes first
 *
 * Thread: any. Memory: gives texts, each for mem_free(); dir_pattern_free() takes them all.
 */
#ifndef SERVER_CONFIG_DIR_PATTERN_H
#define SERVER_CONFIG_DIR_PATTERN_H

#include "common/base/error.h"

#include <stdbool.h>

bool dir_pattern_is(const char *text); /* it has such braces, or ones with two points that a shell should have taken */

/* INVALID: braces that make no sense, or more than `most` texts; nothing is given then. */
MUST_CHECK enum errc dir_pattern_expand(const char *pattern, unsigned most, char **ret_texts, unsigned *ret_count, struct error *e);
void dir_pattern_free(char **texts, unsigned count);

#endif
