#include "tools/cli/objects/media_type.h"

#include <string.h>
#include <strings.h>

#define OFFICE "application/vnd.openxmlformats-officedocument."
#define OPEN_DOCUMENT "application/vnd.oasis.opendocument."

const char *media_type_of(const char *name)
{
    static const struct {
        const char *extension, *type;
    } known[] = {
        { ".avif", "image/avif" },
        { ".bmp", "image/bmp" },
        { ".css", "text/css" },
        { ".csv", "text/csv" },
        { ".epub", "application/epub+zip" },
        { ".flac", "audio/flac" },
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
        { ".m4a", "audio/mp4" },
        { ".md", "text/markdown" },
        { ".mjs", "text/javascript" },
        { ".mkv", "video/x-matroska" },
        { ".mov", "video/quicktime" },
        { ".mp3", "audio/mpeg" },
        { ".mp4", "video/mp4" },
        { ".ogg", "audio/ogg" },
        { ".pdf", "application/pdf" },
        { ".png", "image/png" },
        { ".rtf", "application/rtf" },
        { ".svg", "image/svg+xml" },
        { ".tar", "application/x-tar" },
        { ".tif", "image/tiff" },
        { ".tiff", "image/tiff" },
        { ".ttf", "font/ttf" },
        { ".txt", "text/plain" },
        { ".wasm", "application/wasm" },
        { ".wav", "audio/wav" },
        { ".webm", "video/webm" },
        { ".webp", "image/webp" },
        { ".woff", "font/woff" },
        { ".woff2", "font/woff2" },
        { ".xml", "application/xml" },
        { ".yaml", "application/yaml" },
        { ".yml", "application/yaml" },
        { ".zip", "application/zip" },
        { ".docx", OFFICE "wordprocessingml.document" },
        { ".pptx", OFFICE "presentationml.presentation" },
        { ".xlsx", OFFICE "spreadsheetml.sheet" },
        { ".doc", "application/msword" },
        { ".ppt", "application/vnd.ms-powerpoint" },
        { ".xls", "application/vnd.ms-excel" },
        { ".odp", OPEN_DOCUMENT "presentation" },
        { ".ods", OPEN_DOCUMENT "spreadsheet" },
        { ".odt", OPEN_DOCUMENT "text" },
    };
    const char *extension = strrchr(name, '.');
    for (size_t i = 0; extension != NULL && i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcasecmp(extension, known[i].extension) == 0) {
            return known[i].type;
        }
    }
    return "application/octet-stream";
}
