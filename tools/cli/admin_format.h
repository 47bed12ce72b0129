/* admin_format - answers of the admin API as text for a person. Unknown or absent fields print as "-". */
#ifndef TOOLS_CLI_ADMIN_FORMAT_H
#define TOOLS_CLI_ADMIN_FORMAT_H

#include "common/base/amount_text.h"

#include <jansson.h>
#include <stdbool.h>

#define FORMAT_AMOUNT_BYTES AMOUNT_TEXT_BYTES
/* 1536 -> "1.5 KiB"; returns text. */
const char *format_bytes(long long bytes, char text[FORMAT_AMOUNT_BYTES]);
/* Seconds as "2 hours", "-" when unknown (negative); returns text. */
const char *format_duration(long long seconds, char text[FORMAT_AMOUNT_BYTES]);
/* A member of an answer; 0 where it is absent or null. */
long long format_number(const json_t *json, const char *name);
bool format_flag(const json_t *json, const char *name); /* false where it is not there */
void format_eta(const json_t *json);                    /* prints ", about 4 minutes left", if that is known */
const char *format_text(const json_t *json, const char *name); /* "-" where it is absent or no text */
void format_key(const char *text, size_t len); /* prints it; control bytes, which would do things to the terminal, as \x1b */
/* The member "degraded_stripes" without the metadata replicas that it includes. */
long long format_degraded_stripes(const json_t *status);
void format_status(const json_t *json); /* for --verbose */
void format_master_key(const json_t *json);
/* What a change would do: `eta_seconds` and `failure_domains` of a --dry-run or a drain; nothing where there are none. */
void format_forecast(const json_t *json);
/* Its "erasure" and "medium", as in "4+2" or "4+2 on nvme"; returns text. */
const char *format_scheme(const json_t *json, char text[FORMAT_AMOUNT_BYTES]);
/* A new array with the same rows. `compare` gets pointers to json_t pointers. */
json_t *format_sorted(const json_t *rows, int (*compare)(const void *a, const void *b));
void format_explain(const json_t *json);
void format_members(const json_t *json);
void format_node_state(const json_t *json);
void format_member(const json_t *json);
void format_token(const json_t *json);
void format_nodes(const json_t *json);

#endif
