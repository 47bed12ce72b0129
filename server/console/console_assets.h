/*
 * console_assets - the files of the console, compressed with gzip.
 *
 * The build generates a source file that defines the table, and adds it to the `cairn` executable alone. Every other program, and a build
 * without the console, gets the empty table of console_assets.c.
 */
#ifndef SERVER_CONSOLE_CONSOLE_ASSETS_H
#define SERVER_CONSOLE_CONSOLE_ASSETS_H

#include <stddef.h>
#include <stdint.h>

struct console_asset {
    const char *path; /* "index.html", or "assets/NAME", where the name changes with the content */
    const char *content_type;
    const uint8_t *gzip;
    size_t gzip_bytes;
};

extern const struct console_asset console_assets[];
extern const size_t console_asset_count;

#endif
