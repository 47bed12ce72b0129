#include "tools/cli/objects/media_type.h"

#include <string.h>
#include <strings.h>

#define OFFICE "application/vnd.openxmlformats-officedocument."

const char *media_type_of(const char *name)
{
    static const struct {
        const char *extension, *type;
    } known[] = {
        { ".avif", "image/avif" },
        { ".css", "text/css" },
        { ".csv", "text/csv" },
        { ".gif", "image/gif" },
        { ".gz", "application/gzip" },
        { ".heic", "image/heic" },
        { ".htm", "text/html" },
        { ".html", "text/html" },
        { ".ico", "image/x-icon" },
        { ".jpeg", "image/jpeg" },
        { ".jpg", "image/jpeg" },
        { ".js", "text/javascript" },
        { ".json", "application/json" },
        { ".log", "text/plain" },
        { ".md", "text/markdown" },
        { ".mjs", "text/javascript" },
        { ".mov", "video/quicktime" },
        { ".mp3", "audio/mpeg" },
        { ".mp4", "video/mp4" },
        { ".ogg", "audio/ogg" },
        { ".pdf", "application/pdf" },
        { ".png", "image/png" },
        { ".svg", "image/svg+xml" },
        { ".tar", "application/x-tar" },
        { ".txt", "text/plain" },
        { ".wasm", "application/wasm" },
        { ".wav", "audio/wav" },
        { ".webm", "video/webm" },
        { ".webp", "image/webp" },
        { ".woff2", "font/woff2" },
        { ".xml", "application/xml" },
        { ".zip", "application/zip" },
        { ".docx", OFFICE "wordprocessingml.document" },
        { ".pptx", OFFICE "presentationml.presentation" },
        { ".xlsx", OFFICE "spreadsheetml.sheet" },
    };
    const char *extension = strrchr(name, '.');
    for (size_t i = 0; extension != NULL && i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcasecmp(extension, known[i].extension) == 0) {
            return known[i].type;
        }
    }
    return "application/octet-stream";
}
