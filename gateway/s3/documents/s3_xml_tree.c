#include "gateway/s3/documents/s3_xml_tree.h"

#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_uri.h"

#include <libxml/parser.h>
#include <libxml/parserInternals.h>
#include <pthread.h>

#define XML_NAMES 64 /* power of two */
#define XML_SCHEMA_INSTANCE "http://www.w3.org/2001/XMLSchema-instance"

#define DIFFERENT_NAMES_MAX 1000

/* libxml2 calls us per element (SAX2). The first refusal stops the parser. */
struct xml_run {
    xmlParserCtxtPtr parser;
    struct arena *arena;
    struct s3_error_info *err;
    enum s3_error code;
    unsigned depth;                              /* of the open element; 1 is the root */
    unsigned node_count;
    struct s3_xml_node *open[S3_XML_DEPTH_MAX];
    struct s3_xml_node *last[S3_XML_DEPTH_MAX];  /* child of the open one */
    struct s3_xml_node *root;
    struct enc text;                             /* since the last tag */
    struct { const xmlChar *from; const char *copy; } names[XML_NAMES]; /* the parser's dictionary has each name once */
};

bool s3_xml_blank(struct slice text)
{
    return s3_xml_strip(text).len == 0;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

struct slice s3_xml_strip(struct slice text)
{
    while (text.len > 0 && is_space(text.data[0])) {
        text = slice_skip(text, 1);
    }
    while (text.len > 0 && is_space(text.data[text.len - 1])) {
        text.len--;
    }
    return text;
}

static void xml_refuse(struct xml_run *run, enum s3_error code)
{
    if (run->code == S3_ERROR_NONE) {
        run->code = s3_fail(run->err, code, NULL);
        xmlStopParser(run->parser);
    }
}

static const char *open_name(const struct xml_run *run)
{
    return run->depth > 0 ? run->open[run->depth - 1]->name : "the document";
}

static void xml_malformed(struct xml_run *run, const char *flaw, struct slice value)
{
    if (run->code == S3_ERROR_NONE) {
        run->code = s3_fail_xml(run->err, "in %.64s: %s '%.*s'", open_name(run), flaw, S3_SHOWN(value));
        xmlStopParser(run->parser);
    }
}

static const char *xml_name(struct xml_run *run, const xmlChar *name)
{
    size_t at = ((uintptr_t)name >> 3) % XML_NAMES;
    if (run->names[at].from != name) {
        run->names[at].copy = arena_strndup(run->arena, name, strlen((const char *)name));
        run->names[at].from = run->names[at].copy != NULL ? name : NULL;
    }
    return run->names[at].copy;
}

/* The forms in which AWS's own pages write it, and s3cmd sends it; each with or without its last slash. */
static bool xml_namespace_ok(const xmlChar *uri)
{
    static const char *const names[] = { S3_XML_NAMESPACE, S3_XML_CONTROL_NAMESPACE, "https://s3.amazonaws.com/doc/2006-03-01/",
                                         "http://doc.s3.amazonaws.com/2006-03-01/" };
    size_t len = uri != NULL ? strlen((const char *)uri) : 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0] && len > 0; i++) {
        size_t full = strlen(names[i]);
        if ((len == full || len + 1 == full) && memcmp(uri, names[i], len) == 0) {
            return true;
        }
    }
    return uri == NULL;
}

/* Attributes come as five pointers each: name, prefix, URI, value, end of the value. */
static struct slice xml_type(struct xml_run *run, int count, const xmlChar **attributes)
{
    for (int i = 0; i < count; i++) {
        const xmlChar **at = attributes + 5 * i;
        if (strcmp((const char *)at[0], "type") == 0 && at[2] != NULL &&
            strcmp((const char *)at[2], XML_SCHEMA_INSTANCE) == 0) {
            return arena_copy(run->arena, slice_of(at[3], (size_t)(at[4] - at[3])));
        }
    }
    return SLICE_EMPTY;
}

/*
 * S3 documents have no attributes except xsi:type. One that stands in for an element must not be ignored: <Filter Prefix="logs/"/> would
 * select every object. Serializers add qualified attributes, odd forms of xmlns and type, and their own on the root. Those are harmless.
 * minio-java marks its lists with class="java.util.LinkedList".
 */
static void xml_attributes_check(struct xml_run *run, int count, const xmlChar **attributes)
{
    for (int i = 0; i < count; i++) {
        const struct slice name = slice_str((const char *)attributes[5 * i]);
        const bool is_qualified = attributes[5 * i + 1] != NULL;
        const bool is_element_name = name.data[0] >= 'A' && name.data[0] <= 'Z';
        const bool is_markup =
            s3_name_starts(name, "xml") || s3_name_equal(name, "xsi") || s3_name_equal(name, "type") || slice_equal_str(name, "class");
        if (!is_markup && (is_element_name || (!is_qualified && run->depth > 1))) {
            xml_malformed(run, "write an element instead of the attribute", name);
            return;
        }
    }
}

static void xml_link(struct xml_run *run, struct s3_xml_node *node)
{
    if (run->depth == 0) {
        run->root = node;
    } else if (run->last[run->depth - 1] == NULL) {
        run->open[run->depth - 1]->child = node;
    } else {
        run->last[run->depth - 1]->next = node;
    }
    if (run->depth > 0) {
        run->last[run->depth - 1] = node;
    }
    run->open[run->depth] = node;
    run->last[run->depth] = NULL;
    run->depth++;
}

/* The dictionary of libxml2 stops growing its table, and then each new name takes longer than the last. */
static void names_check(struct xml_run *run, const xmlChar *name)
{
    if (run->code == S3_ERROR_NONE && xmlDictSize(run->parser->dict) > DIFFERENT_NAMES_MAX) {
        xml_malformed(run, "too many different names, at", slice_str((const char *)name));
    }
}

static void on_instruction(void *ctx, const xmlChar *target, const xmlChar *data)
{
    (void)data;
    names_check(ctx, target);
}

static void on_start_element(void *ctx, const xmlChar *name, const xmlChar *prefix, const xmlChar *uri,
                             int namespace_count, const xmlChar **namespaces, int attribute_count,
                             int defaulted_count, const xmlChar **attributes)
{
    struct xml_run *run = ctx;
    (void)prefix;
    (void)namespace_count;
    (void)namespaces;
    (void)defaulted_count;
    names_check(run, name);
    if (run->code != S3_ERROR_NONE) {
        return;
    }
    if (run->depth == S3_XML_DEPTH_MAX || run->node_count++ == S3_XML_NODES_MAX) {
        xml_malformed(run, "too many elements, or nested too deeply, at", slice_str((const char *)name));
        return;
    }
    if (!xml_namespace_ok(uri)) {
        xml_malformed(run, "unknown namespace", slice_str((const char *)uri));
        return;
    }
    if (!s3_xml_blank(enc_slice(&run->text))) {
        xml_malformed(run, "stray text", s3_xml_strip(enc_slice(&run->text)));
        return;
    }
    enc_reset(&run->text);
    struct s3_xml_node *node = arena_zalloc(run->arena, sizeof(*node));
    const char *copy = xml_name(run, name);
    if (node == NULL || copy == NULL) {
        xml_refuse(run, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED);
        return;
    }
    node->name = copy;
    node->type = xml_type(run, attribute_count, attributes);
    xml_link(run, node);
    xml_attributes_check(run, attribute_count, attributes);
}

static void on_end_element(void *ctx, const xmlChar *name, const xmlChar *prefix, const xmlChar *uri)
{
    struct xml_run *run = ctx;
    (void)name;
    (void)prefix;
    (void)uri;
    if (run->code != S3_ERROR_NONE || run->depth == 0) {
        return;
    }
    struct s3_xml_node *node = run->open[run->depth - 1];
    struct slice text = enc_slice(&run->text);
    if (node->child == NULL) {
        node->text = arena_copy(run->arena, text);
    } else if (!s3_xml_blank(text)) {
        xml_malformed(run, "stray text", s3_xml_strip(text));
        return;
    }
    if ((node->text.data == NULL && node->text.len > 0) || (node->type.data == NULL && node->type.len > 0)) {
        xml_refuse(run, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED);
        return;
    }
    enc_reset(&run->text);
    run->depth--;
}

static void on_characters(void *ctx, const xmlChar *text, int len)
{
    struct xml_run *run = ctx;
    if (run->code == S3_ERROR_NONE && len > 0) {
        enc_raw(&run->text, text, (size_t)len);
    }
}

static void on_subset(void *ctx, const xmlChar *name, const xmlChar *external_id, const xmlChar *system_id)
{
    (void)name;
    (void)external_id;
    (void)system_id;
    xml_malformed(ctx, "unsupported declaration", slice_str("DOCTYPE"));
}

static xmlEntityPtr on_entity(void *ctx, const xmlChar *name)
{
    xmlEntityPtr predefined = xmlGetPredefinedEntity(name);
    if (predefined == NULL) {
        xml_malformed(ctx, "unknown entity", slice_str((const char *)name));
    }
    return predefined;
}

static void on_reference(void *ctx, const xmlChar *name)
{
    xml_malformed(ctx, "unknown entity", slice_str((const char *)name));
}

/* libxml2 reports through its own default printer unless somebody listens. */
#if LIBXML_VERSION >= 21200
static void on_error(void *ctx, const xmlError *error)
#else
static void on_error(void *ctx, xmlError *error)
#endif
{
    (void)ctx;
    (void)error;
}

/* libxml2 compares each attribute with all before it: a hundred thousand would hold the thread for seconds. */
static bool xml_attributes_few(struct slice body)
{
    unsigned count = 0;
    uint8_t quote = 0;   /* that ends the value */
    bool in_tag = false;
    for (size_t i = 0; i < body.len; i++) {
        uint8_t c = body.data[i];
        if (c == '<') { /* it stands in no value */
            in_tag = i + 1 < body.len && body.data[i + 1] != '!';
            quote = 0;
            count = 0;
        } else if (in_tag && quote != 0) {
            quote = c == quote ? 0 : quote;
        } else if (in_tag && (c == '"' || c == '\'')) {
            quote = c;
        } else if (in_tag && c == '=' && ++count > S3_XML_ATTRIBUTES_MAX) {
            return false;
        } else if (c == '>') {
            in_tag = false;
        }
    }
    return true;
}

static enum s3_error xml_check_body(struct slice body, size_t bytes_max, struct s3_error_info *err)
{
    if (body.len > bytes_max) {
        return s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
    }
    if (s3_xml_blank(body)) {
        return s3_fail(err, S3_ERROR_MISSING_REQUEST_BODY, NULL);
    }
    /* Other encodings could hide a DOCTYPE from this search and hold what UTF-8 cannot. */
    if (!s3_utf8_valid(body) || memchr(body.data, 0, body.len) != NULL ||
        memmem(body.data, body.len, "<!DOCTYPE", 9) != NULL || memmem(body.data, body.len, "<!ENTITY", 8) != NULL ||
        !xml_attributes_few(body)) {
        return s3_fail_xml(err, "the body must be UTF-8, without NUL, DOCTYPE or ENTITY, and with at most %u attributes in a tag",
                           (unsigned)S3_XML_ATTRIBUTES_MAX);
    }
    return S3_ERROR_NONE;
}

static enum s3_error syntax_refuse(const struct xml_run *run)
{
    const xmlError *error = xmlCtxtGetLastError(run->parser);
    const char *cause = error != NULL && error->message != NULL ? error->message : "the document ends too early";
    if (error != NULL && error->code == XML_ERR_DOCUMENT_END && run->depth > 0) {
        cause = "the element is not closed, or has an '&' that is not written as '&amp;'";
    } else if (error != NULL && (error->code == XML_ERR_ENTITYREF_SEMICOL_MISSING || strstr(cause, "EntityRef") != NULL)) {
        cause = "an '&' must be written as '&amp;'";
    }
    return s3_fail_xml(run->err, "in %.64s, line %d: %.*s", open_name(run), error != NULL ? error->line : 1, (int)strcspn(cause, "\n"),
                       cause);
}

static enum s3_error xml_parse(struct xml_run *run, struct slice body)
{
    xmlSAXHandler sax = { .initialized = XML_SAX2_MAGIC };
    sax.startElementNs = on_start_element;
    sax.endElementNs = on_end_element;
    sax.characters = on_characters;
    sax.ignorableWhitespace = on_characters;
    sax.cdataBlock = on_characters;
    sax.internalSubset = on_subset;
    sax.externalSubset = on_subset;
    sax.getEntity = on_entity;
    sax.reference = on_reference;
    sax.processingInstruction = on_instruction;
    sax.serror = on_error;
    static pthread_once_t library_once = PTHREAD_ONCE_INIT; /* libxml2 initializes itself on first use, which is not thread-safe */
    (void)pthread_once(&library_once, xmlInitParser);
    run->parser = xmlCreatePushParserCtxt(&sax, run, NULL, 0, NULL);
    if (run->parser == NULL) {
        return s3_fail(run->err, S3_ERROR_INTERNAL_ERROR, NULL);
    }
    /* Converters of encodings know no parser: without this they write to standard error what a client sent. Per thread. */
    xmlSetStructuredErrorFunc(NULL, on_error);
    /* xml_check_body() has read UTF-8, so the parser must too, whatever the document declares. */
    (void)xmlCtxtUseOptions(run->parser, XML_PARSE_IGNORE_ENC | XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
    (void)xmlSwitchEncoding(run->parser, XML_CHAR_ENCODING_UTF8);
    int rc = xmlParseChunk(run->parser, (const char *)body.data, (int)body.len, 1);
    xmlSetStructuredErrorFunc(NULL, NULL);
    bool is_well_formed = rc == 0 && run->parser->wellFormed != 0;
    if (run->code == S3_ERROR_NONE && (!is_well_formed || run->depth != 0 || run->root == NULL)) {
        run->code = syntax_refuse(run);
    }
    if (run->parser->myDoc != NULL) {
        xmlFreeDoc(run->parser->myDoc);
    }
    xmlFreeParserCtxt(run->parser);
    return run->code;
}

enum s3_error s3_xml_tree_read(struct arena *arena, struct slice body, size_t bytes_max, struct s3_xml_node **ret,
                               struct s3_error_info *err)
{
    struct xml_run run = { .arena = arena, .err = err };
    if (slice_starts(body, slice_str("\xef\xbb\xbf"))) { /* a byte order mark */
        body = slice_skip(body, 3);
    }
    enum s3_error code = xml_check_body(body, bytes_max, err);
    if (code == S3_ERROR_NONE) {
        code = xml_parse(&run, body);
        enc_free(&run.text);
    }
    *ret = code == S3_ERROR_NONE ? run.root : NULL;
    return code;
}

/* ---- writing ---- */

static void write_inside(struct enc *out, const struct s3_xml_node *node)
{
    if (node->child == NULL) {
        s3_xml_text(out, node->text);
    }
    for (const struct s3_xml_node *child = node->child; child != NULL; child = child->next) {
        s3_xml_node_write(out, child);
    }
    s3_xml_close(out, node->name);
}

void s3_xml_node_write(struct enc *out, const struct s3_xml_node *node)
{
    if (node->type.len > 0) {
        s3_xml_raw(out, "<");
        s3_xml_raw(out, node->name);
        s3_xml_raw(out, " xmlns:xsi=\"" XML_SCHEMA_INSTANCE "\" xsi:type=\"");
        s3_xml_text(out, node->type);
        s3_xml_raw(out, "\">");
    } else {
        s3_xml_open(out, node->name);
    }
    write_inside(out, node);
}

void s3_xml_tree_write(struct enc *out, const struct s3_xml_node *root)
{
    s3_xml_root(out, root->name);
    write_inside(out, root);
}

/* ---- walking ---- */

struct s3_xml_node *s3_xml_child(const struct s3_xml_node *node, const char *name)
{
    struct s3_xml_node *child = node != NULL ? node->child : NULL;
    while (child != NULL && strcmp(child->name, name) != 0) {
        child = child->next;
    }
    return child;
}

struct s3_xml_node *s3_xml_again(const struct s3_xml_node *node)
{
    struct s3_xml_node *next = node->next;
    while (next != NULL && strcmp(next->name, node->name) != 0) {
        next = next->next;
    }
    return next;
}

struct slice s3_xml_child_text(const struct s3_xml_node *node, const char *name)
{
    const struct s3_xml_node *child = s3_xml_child(node, name);
    return child != NULL ? child->text : SLICE_EMPTY;
}

size_t s3_xml_count(const struct s3_xml_node *node, const char *name)
{
    size_t count = 0;
    for (const struct s3_xml_node *child = s3_xml_child(node, name); child != NULL; child = s3_xml_again(child)) {
        count++;
    }
    return count;
}
