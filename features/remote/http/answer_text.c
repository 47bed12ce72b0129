#include "features/remote/http/answer_text.h"

#include <jansson.h>
#include <stdio.h>
#include <strings.h>

#define JSON_BYTES_MAX (64u << 10)

static struct slice first_line(struct slice text)
{
    size_t len = 0;
    while (len < text.len && text.data[len] != '\r' && text.data[len] != '\n') {
        len++;
    }
    return slice_of(text.data, len);
}

struct slice answer_header(struct slice lines, const char *name)
{
    const size_t name_len = strlen(name);
    while (lines.len > 0) {
        const struct slice line = first_line(lines);
        if (line.len > name_len && line.data[name_len] == ':' && strncasecmp((const char *)line.data, name, name_len) == 0) {
            size_t at = name_len + 1;
            while (at < line.len && line.data[at] == ' ') {
                at++;
            }
            return slice_skip(line, at);
        }
        lines = slice_skip(lines, line.len + 1);
    }
    return SLICE_EMPTY;
}

struct slice answer_element(struct slice xml, const char *name)
{
    char tag[64];
    const size_t tag_len = (size_t)snprintf(tag, sizeof(tag), "<%.60s>", name);
    const uint8_t *opening = xml.len > 0 ? memmem(xml.data, xml.len, tag, tag_len) : NULL;
    if (opening == NULL) {
        return SLICE_EMPTY;
    }
    const struct slice rest = slice_skip(xml, (size_t)(opening - xml.data) + tag_len);
    const uint8_t *end = rest.len > 0 ? memchr(rest.data, '<', rest.len) : NULL;
    return end != NULL ? slice_of(rest.data, (size_t)(end - rest.data)) : SLICE_EMPTY;
}

static struct slice message_find(struct slice body, const json_t *json)
{
    static const char *const names[] = { "message", "Message", "errorMessage", "error_description", "error" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *text = json_string_value(json_object_get(json, names[i]));
        if (text != NULL) {
            return slice_str(text);
        }
    }
    if (json != NULL) { /* it may echo the request, with its secrets */
        return SLICE_EMPTY;
    }
    return slice_starts(body, slice_str("<")) ? answer_element(body, "Message") : body;
}

const char *answer_message_suffix(struct slice body, char room[ANSWER_MESSAGE_BYTES])
{
    json_t *json = body.len > 0 && body.len <= JSON_BYTES_MAX ? json_loadb((const char *)body.data, body.len, 0, NULL) : NULL;
    const struct slice message = first_line(message_find(body, json));
    size_t len = 0;
    if (message.len > 0) {
        room[len++] = ':';
        room[len++] = ' ';
    }
    for (size_t i = 0; i < message.len && len + 1 < ANSWER_MESSAGE_BYTES; i++) {
        room[len++] = (char)(message.data[i] >= ' ' && message.data[i] <= '~' ? message.data[i] : '?');
    }
    room[len] = '\0';
    json_decref(json);
    return room;
}
