#include "tools/cli/apply/apply_yaml.h"

#include "common/base/amount_text.h"
#include "common/base/assert.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <yaml.h>

#define DEPTH_MAX 32
#define VALUES_MAX 500000 /* an alias counts each time that it is used */
#define TEXT_BYTES_MAX (64u << 20)
#define SHOWN_BYTES 41
#define ADDRESS_BYTES 24
#define INTEGER_DIGITS_MAX 18

struct reading {
    yaml_document_t document;
    json_t *lines;
    unsigned depth;
    size_t value_count, text_bytes;
    struct error *e;
};

static const struct shape free_form = { .kind = SHAPE_DOCUMENT };

static json_t *value_read(struct reading *reading, const yaml_node_t *node, const struct shape *shape, const char *key);

__attribute__((format(printf, 3, 4))) static json_t *fail(struct reading *reading, const yaml_node_t *node, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)error_set(reading->e, ERRC_INVALID, "%zu: %s", node->start_mark.line + 1, text); /* NULL says so */
    return NULL;
}

/* A key as it may be printed: ASCII, and only its first word, since "secret_key abc: d" is one key. */
static const char *shown(const char *key, char text[SHOWN_BYTES])
{
    size_t len = 0;
    for (; key[len] != '\0' && len < SHOWN_BYTES - 1 && (len == 0 || strchr(" :=", key[len - 1]) == NULL); len++) {
        text[len] = key[len] >= ' ' && key[len] < 0x7f ? key[len] : '?';
    }
    text[len] = '\0';
    return text;
}

/* ---- scalars ---- */

static const char *text_of(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : NULL;
}

static bool is_word(const yaml_node_t *node, const char *word)
{
    return text_of(node) != NULL && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && strcasecmp(text_of(node), word) == 0;
}

static bool is_nothing(const yaml_node_t *node)
{
    return is_word(node, "") || is_word(node, "~") || is_word(node, "null");
}

static json_t *text_read(struct reading *reading, const yaml_node_t *node, const struct shape *shape, const char *key)
{
    const char *text = is_nothing(node) ? NULL : text_of(node);
    json_t *json = text != NULL && (shape->valid == NULL || shape->valid(text)) ? json_string(text) : NULL;
    return json != NULL ? json : fail(reading, node, "'%s' must be %s", key, shape->wants != NULL ? shape->wants : "a string");
}

/* The booleans of YAML 1.1, which tools turn into one another. */
static bool is_true(const yaml_node_t *node)
{
    return is_word(node, "true") || is_word(node, "yes") || is_word(node, "on") || is_word(node, "y");
}

static bool is_boolean(const yaml_node_t *node)
{
    return is_true(node) || is_word(node, "false") || is_word(node, "no") || is_word(node, "off") || is_word(node, "n");
}

static json_t *flag_read(struct reading *reading, const yaml_node_t *node, const char *key)
{
    return is_boolean(node) ? json_boolean(is_true(node)) : fail(reading, node, "'%s' must be true or false, without quotes", key);
}

static json_t *switch_read(struct reading *reading, const yaml_node_t *node, const struct shape *shape, const char *key)
{
    return is_boolean(node) ? json_string(is_true(node) ? "on" : "off") : text_read(reading, node, shape, key);
}

/* Tools that keep numbers as floats write a million as 1e+06. */
static bool exponent_read(const char *text, uint64_t *ret)
{
    json_t *json = strstr(text, "e+") != NULL ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
    double value = json_is_real(json) ? json_real_value(json) : -1;
    json_decref(json);
    *ret = value >= 0 && value < (double)AMOUNT_MAX ? (uint64_t)value : 0;
    return *ret > 0 && (double)*ret >= value;
}

static json_t *amount_read(struct reading *reading, const yaml_node_t *node, bool is_size, const char *key)
{
    const char *text = text_of(node) != NULL ? text_of(node) : "";
    uint64_t value = 0;
    if (strcmp(text, "none") == 0) {
        return json_null();
    }
    if ((is_size ? amount_text_read_size : amount_text_read_count)(text, &value) || exponent_read(text, &value)) {
        return json_integer((json_int_t)value);
    }
    return fail(reading, node, "'%s' must be %s, or none", key,
                is_size ? "a size such as 500MiB, 10GB or 1.5TiB" : "a number such as 500 or 20k");
}

static json_t *free_scalar_read(struct reading *reading, const yaml_node_t *node, const char *key)
{
    const char *text = text_of(node);
    size_t digits = strspn(text, "0123456789");
    if (is_word(node, "true") || is_word(node, "false")) {
        return json_boolean(is_word(node, "true"));
    }
    if (is_word(node, text) && digits > 0 && digits <= INTEGER_DIGITS_MAX && text[digits] == '\0' && (text[0] != '0' || digits == 1)) {
        return json_integer(strtoll(text, NULL, 10));
    }
    return text_read(reading, node, &free_form, key);
}

/* ---- lists and mappings ---- */

static bool text_is_in(const json_t *list, const json_t *value)
{
    size_t i = 0;
    while (i < json_array_size(list) && !json_equal(json_array_get(list, i), value)) {
        i++;
    }
    return i < json_array_size(list);
}

static json_t *list_read(struct reading *reading, const yaml_node_t *node, const struct shape *inner, const char *key)
{
    if (node->type != YAML_SEQUENCE_NODE) {
        return fail(reading, node, "'%s' must be a list: [a, b], or [] for an empty one", key);
    }
    json_t *list = json_array();
    for (const yaml_node_item_t *at = node->data.sequence.items.start; at < node->data.sequence.items.top; at++) {
        const yaml_node_t *item = yaml_document_get_node(&reading->document, *at);
        json_t *value = value_read(reading, item, inner, key);
        if (value == NULL || (inner != &free_form && text_is_in(list, value))) {
            json_decref(list);
            json_decref(value);
            return value == NULL ? NULL : fail(reading, item, "'%s' has the same entry twice", key);
        }
        (void)json_array_append_new(list, value);
    }
    return list;
}

/* NULL with the error set. */
static const struct shape *field_find(struct reading *reading, const yaml_node_t *name, const struct shape *record)
{
    char known[ERROR_TEXT_BYTES] = "", text[SHOWN_BYTES];
    for (const struct shape *field = record->inner; field->key != NULL; field++) {
        if (strcmp(field->key, text_of(name)) == 0) {
            return field;
        }
        if (field->kind != SHAPE_REFUSED) {
            (void)snprintf(known + strlen(known), sizeof(known) - strlen(known), "%s%s", known[0] != '\0' ? ", " : "", field->key);
        }
    }
    (void)fail(reading, name, "unknown key '%s'; the valid keys are: %s", shown(text_of(name), text), known);
    return NULL;
}

static json_t *member_read(struct reading *reading, const yaml_node_pair_t *pair, const struct shape *shape, const json_t *so_far)
{
    const yaml_node_t *name = yaml_document_get_node(&reading->document, pair->key);
    char key[SHOWN_BYTES];
    if (text_of(name) == NULL || is_word(name, "") || is_word(name, "<<")) {
        return fail(reading, name, "%s",
                    is_word(name, "<<") ? "'<<' is not supported: write the keys out, or use an alias for a whole value"
                                        : "a key must be a string; is this a template that was not filled in?");
    }
    (void)shown(text_of(name), key);
    reading->text_bytes += name->data.scalar.length;
    if (json_object_get(so_far, text_of(name)) != NULL) {
        return fail(reading, name, "'%s' is given twice", key);
    }
    if (shape->kind == SHAPE_TABLE && shape->valid != NULL && !shape->valid(text_of(name))) {
        return fail(reading, name, "'%s' is not a valid name: %s", key, shape->wants);
    }
    const struct shape *inner = shape->kind == SHAPE_RECORD ? field_find(reading, name, shape)
                                : shape->kind == SHAPE_TABLE ? shape->inner : &free_form;
    return inner != NULL ? value_read(reading, yaml_document_get_node(&reading->document, pair->value), inner, key) : NULL;
}

static void line_note(struct reading *reading, const json_t *value, const yaml_node_t *node)
{
    char address[ADDRESS_BYTES];
    (void)snprintf(address, sizeof(address), "%p", (const void *)value);
    if (!json_is_boolean(value) && !json_is_null(value)) { /* of these there is only one each */
        (void)json_object_set_new(reading->lines, address, json_integer((json_int_t)node->start_mark.line + 1));
    }
}

static json_t *mapping_read(struct reading *reading, const yaml_node_t *node, const struct shape *shape, const char *key)
{
    if (node->type != YAML_MAPPING_NODE) {
        return is_nothing(node) ? json_object() : fail(reading, node, "'%s' must contain lines of the form KEY: VALUE", key);
    }
    json_t *mapping = json_object();
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start; pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *name = yaml_document_get_node(&reading->document, pair->key);
        json_t *value = member_read(reading, pair, shape, mapping);
        if (value == NULL) {
            json_decref(mapping);
            return NULL;
        }
        line_note(reading, value, name);
        (void)json_object_set_new_nocheck(mapping, text_of(name), value); /* libyaml gives UTF-8 */
    }
    return mapping;
}

static json_t *free_read(struct reading *reading, const yaml_node_t *node, const char *key)
{
    return node->type == YAML_MAPPING_NODE    ? mapping_read(reading, node, &free_form, key)
           : node->type == YAML_SEQUENCE_NODE ? list_read(reading, node, &free_form, key)
                                              : free_scalar_read(reading, node, key);
}

static json_t *document_read(struct reading *reading, const yaml_node_t *node, const char *key)
{
    const char *text = text_of(node);
    if (text != NULL && strcmp(text, "none") == 0) {
        return json_null();
    }
    json_t *json = text != NULL ? json_loads(text, JSON_REJECT_DUPLICATES, NULL) : free_read(reading, node, key);
    if (json_is_object(json) && json_object_size(json) > 0) {
        return json;
    }
    bool is_empty = json_is_object(json), is_told = json == NULL && text == NULL;
    json_decref(json);
    return is_empty ? json_null() : is_told ? NULL : fail(reading, node, "'%s' must be a document: a mapping, or JSON in a string", key);
}

static json_t *shape_read(struct reading *reading, const yaml_node_t *node, const struct shape *shape, const char *key)
{
    switch (shape->kind) {
    case SHAPE_TEXT: return text_read(reading, node, shape, key);
    case SHAPE_FLAG: return flag_read(reading, node, key);
    case SHAPE_SWITCH:
        return switch_read(reading, node, shape, key);
    case SHAPE_SIZE:
    case SHAPE_COUNT: return amount_read(reading, node, shape->kind == SHAPE_SIZE, key);
    case SHAPE_DOCUMENT: return shape == &free_form ? free_read(reading, node, key) : document_read(reading, node, key);
    case SHAPE_LIST: return list_read(reading, node, shape->inner, key);
    case SHAPE_TABLE:
    case SHAPE_RECORD: return mapping_read(reading, node, shape, key);
    case SHAPE_REFUSED: break;
    }
    return fail(reading, node, "'%s' is not supported: %s", key, shape->wants);
}

/* Gives; NULL with the error set. */
static json_t *value_read(struct reading *reading, const yaml_node_t *node, const struct shape *shape, const char *key)
{
    reading->text_bytes += text_of(node) != NULL ? node->data.scalar.length : 0;
    if (reading->depth == DEPTH_MAX || ++reading->value_count > VALUES_MAX || reading->text_bytes > TEXT_BYTES_MAX) {
        return fail(reading, node, "the document is too deep or too large; check for an alias that refers to itself");
    }
    reading->depth++;
    json_t *value = shape_read(reading, node, shape, key);
    reading->depth--;
    if (value != NULL) {
        line_note(reading, value, node);
    }
    return value;
}

/* ---- the text ---- */

/* What editors and web pages leave in a text, and libyaml's words do not name. */
static const char *hint_for(struct slice text)
{
    static const char *const hints[][2] = {
        { "\n\t", "; indent with spaces, not with tabs" },
        { "```", "; remove the lines with ```" },
        { "\xc2\xa0", "; the file has no-break spaces: replace them with ordinary spaces" },
    };
    for (size_t i = 0; text.len > 0 && i < sizeof(hints) / sizeof(hints[0]); i++) {
        if (memmem(text.data, text.len, hints[i][0], strlen(hints[i][0])) != NULL) {
            return hints[i][1];
        }
    }
    return "";
}

static enum errc syntax_fail(const yaml_parser_t *parser, struct slice text, struct error *e)
{
    size_t line = parser->problem_mark.line + 1;
    const char *problem = parser->problem != NULL ? parser->problem : "out of memory";
    if (parser->error == YAML_READER_ERROR) {
        for (size_t i = 0; i < parser->problem_offset && i < text.len; i++) {
            line += text.data[i] == '\n';
        }
        return error_set(e, ERRC_INVALID, "%zu: %s; save the file as plain text in UTF-8", line, problem);
    }
    char context[ERROR_TEXT_BYTES] = "";
    if (parser->context != NULL && parser->context_mark.line + 1 != line) {
        (void)snprintf(context, sizeof(context), ", %s from line %zu", parser->context, parser->context_mark.line + 1);
    }
    return error_set(e, ERRC_INVALID, "%zu: no YAML: %s%s%s", line, problem, context, hint_for(text));
}

/* NULL: nothing. */
static const char *event_flaw(const yaml_event_t *event, unsigned *depth, unsigned *document_count)
{
    const yaml_char_t *tag = NULL;
    if (event->type == YAML_SCALAR_EVENT) {
        tag = event->data.scalar.tag;
        if (strlen((const char *)event->data.scalar.value) != event->data.scalar.length) {
            return "a string contains a zero byte";
        }
        if (*depth == 0 && event->data.scalar.length == 0) {
            return NULL; /* behind a last "---" */
        }
    } else if (event->type == YAML_MAPPING_START_EVENT || event->type == YAML_SEQUENCE_START_EVENT) {
        tag = event->type == YAML_MAPPING_START_EVENT ? event->data.mapping_start.tag : event->data.sequence_start.tag;
    } else {
        *depth -= event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT;
        return NULL;
    }
    *document_count += *depth == 0;
    *depth += event->type != YAML_SCALAR_EVENT;
    return tag != NULL           ? "a tag (!name) is not supported; a string that begins with '!' needs quotes"
           : *document_count > 1 ? "a second document begins here, but the file can contain only one"
           : *depth > DEPTH_MAX  ? "nested too deeply"
                                 : NULL;
}

static void parser_open(yaml_parser_t *parser, struct slice text)
{
    int is_ready = yaml_parser_initialize(parser);
    ASSERT(is_ready);
    yaml_parser_set_input_string(parser, text.len > 0 ? text.data : (const uint8_t *)"", text.len);
}

/* Before the tree is built: libyaml's time grows with the square of the depth, and its tree forgets which tags were written. */
static enum errc events_check(struct slice text, struct error *e)
{
    yaml_parser_t parser;
    unsigned depth = 0, document_count = 0;
    enum errc rc = ERRC_OK;
    parser_open(&parser, text);
    for (bool at_end = false; rc == ERRC_OK && !at_end;) {
        yaml_event_t event;
        if (!yaml_parser_parse(&parser, &event)) {
            rc = syntax_fail(&parser, text, e);
            break;
        }
        const char *flaw = event_flaw(&event, &depth, &document_count);
        rc = flaw != NULL ? error_set(e, ERRC_INVALID, "%zu: %s", event.start_mark.line + 1, flaw) : ERRC_OK;
        at_end = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    return rc == ERRC_OK && document_count == 0 ? error_set(e, ERRC_INVALID, "1: the file is empty") : rc;
}

/* The one that is not empty. */
static enum errc document_load(struct slice text, yaml_document_t *ret_document, struct error *e)
{
    yaml_parser_t parser;
    enum errc rc = ERRC_OK;
    parser_open(&parser, text);
    while (rc == ERRC_OK) {
        if (!yaml_parser_load(&parser, ret_document)) {
            rc = syntax_fail(&parser, text, e);
            break;
        }
        const yaml_node_t *root = yaml_document_get_root_node(ret_document);
        ASSERT(root != NULL); /* events_check() has seen one */
        if (text_of(root) == NULL || *text_of(root) != '\0') {
            break;
        }
        yaml_document_delete(ret_document);
    }
    yaml_parser_delete(&parser);
    return rc;
}

enum errc apply_yaml_read(struct slice text, const struct shape *shape, json_t **ret_json, json_t **ret_lines, struct error *e)
{
    struct reading reading = { .e = e };
    if (events_check(text, e) != ERRC_OK || document_load(text, &reading.document, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    reading.lines = json_object();
    json_t *json = value_read(&reading, yaml_document_get_root_node(&reading.document), shape, shape->key);
    yaml_document_delete(&reading.document);
    if (json == NULL) {
        json_decref(reading.lines);
        return ERRC_INVALID;
    }
    *ret_json = json;
    *ret_lines = reading.lines;
    return ERRC_OK;
}

unsigned apply_yaml_line(const json_t *lines, const json_t *value)
{
    char address[ADDRESS_BYTES];
    (void)snprintf(address, sizeof(address), "%p", (const void *)value);
    return (unsigned)json_integer_value(json_object_get(lines, address));
}
