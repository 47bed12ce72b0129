/* composed_text - text in Unicode's composed form (NFC), so that names that look alike compare as equal. */
#ifndef TOOLS_CLI_OBJECTS_COMPOSED_TEXT_H
#define TOOLS_CLI_OBJECTS_COMPOSED_TEXT_H

/* Text that is not UTF-8, or longer than a key, is only copied. The caller frees the result with mem_free(). */
char *composed_text(const char *text);

#endif
