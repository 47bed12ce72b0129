/* minio_line - the spellings of MinIO's command line that differ from Cairn's. Thread: main. */
#ifndef SERVER_CONFIG_MINIO_LINE_H
#define SERVER_CONFIG_MINIO_LINE_H

#include <stdbool.h>

/*
 * Returns the words after the program's name, with MinIO's global options moved behind `server`. The name `minio` becomes the option
 * --as-minio, so that it reaches a cluster's role processes. The caller frees the array, which borrows its texts.
 */
char **minio_line_arrange(int argc, char **argv, int *ret_count);
/* The long name of an option that MinIO lets one write as -C or -address, with or without "=VALUE". NULL: it is no such option. */
const char *minio_line_long_name(const char *word);
/* Is `word` MinIO's --compat, which has no value and asks for MD5 ETags, as Cairn has by default? `next` may be NULL. */
bool minio_line_is_bare_compat(const char *word, const char *next);

#endif
