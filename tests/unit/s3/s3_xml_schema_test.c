/*
 * Goal: a document is read as a tree, and only what its table allows passes.
 * Method: one table with every kind of value, and documents in a table; what passes is written and read again.
 */
#include "gateway/s3/documents/s3_xml_schema.h"
#include "gateway/s3/documents/s3_xml_write.h"

#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const struct s3_xml_rule inner[] = {
    { .name = "Key", .min = 1, .max = 1, .kind = S3_XML_TEXT, .low = 1, .high = 3, .code = S3_ERROR_INVALID_TAG },
    S3_XML_RULES_END
};
static const struct s3_xml_rule outer[] = {
    { .name = "Tag", .max = 2, .kind = S3_XML_GROUP, .children = inner },
    { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Disabled" },
    { .name = "Mode", .max = 1, .kind = S3_XML_ENUM, .values = "A", .code = S3_ERROR_INVALID_REQUEST },
    { .name = "Days", .max = 1, .kind = S3_XML_INTEGER, .low = 1, .high = 10, .code = S3_ERROR_INVALID_ARGUMENT },
    { .name = "On", .max = 1, .kind = S3_XML_BOOLEAN },
    { .name = "Date", .max = 1, .kind = S3_XML_DATE, .code = S3_ERROR_INVALID_ARGUMENT },
    { .name = "ID", .max = S3_XML_MANY, .kind = S3_XML_TOKEN, .high = 4 },
    { .name = "None", .max = 1, .kind = S3_XML_GROUP },
    S3_XML_RULES_END
};
static const struct s3_xml_rule root_rule = { .name = "Root", .children = outer };

#define OK "<Status>Enabled</Status>"

static void documents(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum s3_error code;
    } rows[] = {
        { OK, S3_ERROR_NONE },
        { "", S3_ERROR_MALFORMED_XML },
        { OK OK, S3_ERROR_MALFORMED_XML },
        { "<Status>enabled</Status>", S3_ERROR_MALFORMED_XML },
        { "<Status></Status>", S3_ERROR_MALFORMED_XML },
        { "<Status><a/></Status>", S3_ERROR_MALFORMED_XML },
        { " <Status>\n Disabled </Status>\n", S3_ERROR_NONE },
        { OK "<Other/>", S3_ERROR_MALFORMED_XML },
        { OK "<Mode>B</Mode>", S3_ERROR_INVALID_REQUEST },
        { OK "<Mode>A</Mode>", S3_ERROR_NONE },
        { OK "<Days>10</Days>", S3_ERROR_NONE },
        { OK "<Days>0</Days>", S3_ERROR_INVALID_ARGUMENT },
        { OK "<Days>11</Days>", S3_ERROR_INVALID_ARGUMENT },
        { OK "<Days>-1</Days>", S3_ERROR_INVALID_ARGUMENT },
        { OK "<Days>1.5</Days>", S3_ERROR_MALFORMED_XML },
        { OK "<Days></Days>", S3_ERROR_MALFORMED_XML },
        { OK "<Days>99999999999999999999</Days>", S3_ERROR_MALFORMED_XML },
        { OK "<On>TRUE</On>", S3_ERROR_NONE },
        { OK "<On>1</On>", S3_ERROR_MALFORMED_XML },
        { OK "<Date>2026-11-23T00:00:00.000Z</Date>", S3_ERROR_NONE },
        { OK "<Date>2026-11-23</Date>", S3_ERROR_NONE },
        { OK "<Date>tomorrow</Date>", S3_ERROR_INVALID_ARGUMENT },
        { OK "<ID>abcd</ID><ID> a </ID><ID/>", S3_ERROR_NONE },
        { OK "<ID>abcde</ID>", S3_ERROR_MALFORMED_XML },
        { OK "<Tag><Key>\xe2\x98\x83\xe2\x98\x83\xe2\x98\x83</Key></Tag>", S3_ERROR_NONE },
        { OK "<Tag><Key>abcd</Key></Tag>", S3_ERROR_INVALID_TAG },
        { OK "<Tag><Key></Key></Tag>", S3_ERROR_INVALID_TAG },
        { OK "<Tag/>", S3_ERROR_MALFORMED_XML },
        { OK "<Tag>text</Tag>", S3_ERROR_MALFORMED_XML },
        { OK "<Tag><Key>a</Key></Tag><Tag><Key>a</Key></Tag><Tag><Key>a</Key></Tag>", S3_ERROR_MALFORMED_XML },
        { OK "<None> </None>", S3_ERROR_NONE },
        { OK "<None><a/></None>", S3_ERROR_MALFORMED_XML },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct s3_xml_node *root;
        struct s3_error_info err = S3_ERROR_INFO_INIT;
        arena_init(&arena, 1u << 16);
        struct slice text = slice_str(arena_format(&arena, "<Root>%s</Root>", rows[i].text));
        assert_string_equal(s3_error_code(s3_xml_document(&arena, text, 1u << 16, &root_rule, &root, &err)),
                            s3_error_code(rows[i].code));
        assert_int_equal(err.code, rows[i].code);
        arena_done(&arena);
    }
}

static void values_are_read(void **state)
{
    (void)state;
    struct arena arena;
    struct s3_xml_node *root;
    arena_init(&arena, 1u << 16);
    struct slice text = slice_str("<Root><Status> Enabled </Status><Days>07</Days><On>True</On><Date>1970-01-02</Date>"
                                  "<Tag><Key> a </Key></Tag><ID>x</ID><Tag><Key>b</Key></Tag></Root>");
    assert_int_equal(s3_xml_document(&arena, text, 1u << 16, &root_rule, &root, NULL), S3_ERROR_NONE);
    assert_true(slice_equal_str(s3_xml_child_text(root, "Status"), "Enabled"));
    assert_int_equal(s3_xml_integer(s3_xml_child(root, "Days")), 7);
    assert_int_equal(s3_xml_date_ms(s3_xml_child(root, "Date")), 86400000);
    assert_true(s3_xml_true(s3_xml_child(root, "On")));
    assert_int_equal(s3_xml_count(root, "Tag"), 2);
    assert_true(slice_equal_str(s3_xml_child_text(s3_xml_child(root, "Tag"), "Key"), " a "));
    assert_true(slice_equal_str(s3_xml_child_text(s3_xml_again(s3_xml_child(root, "Tag")), "Key"), "b"));
    assert_null(s3_xml_child(root, "Mode"));
    assert_int_equal(s3_xml_integer(NULL), 0);
    arena_done(&arena);
}

static void trees_are_written_as_they_were_read(void **state)
{
    (void)state;
    struct arena arena;
    struct s3_xml_node *root;
    struct enc out = ENC_INIT;
    arena_init(&arena, 1u << 16);
    struct slice text = slice_str("<s:A xmlns:s='https://s3.amazonaws.com/doc/2006-03-01/'\n"
                                  " xmlns:i='http://www.w3.org/2001/XMLSchema-instance'>\n"
                                  "<s:B i:type='Group' type='no'><C>&lt;&#13;</C></s:B> <D/></s:A>");
    assert_int_equal(s3_xml_tree_read(&arena, text, 1u << 16, &root, NULL), S3_ERROR_NONE);
    assert_true(slice_equal_str(root->child->type, "Group"));
    s3_xml_tree_write(&out, root);
    enc_u8(&out, 0);
    assert_string_equal((const char *)out.data,
                        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<A xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
                        "<B xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"Group\"><C>&lt;&#13;</C></B><D></D></A>");
    enc_free(&out);
    arena_done(&arena);
}

static void limits_hold(void **state)
{
    (void)state;
    struct arena arena;
    struct s3_xml_node *root;
    arena_init(&arena, 1024);
    assert_int_equal(s3_xml_tree_read(&arena, slice_str("<a></a>"), 6, &root, NULL), S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED);
    assert_int_equal(s3_xml_tree_read(&arena, slice_str("<a></a>"), 7, &root, NULL), S3_ERROR_NONE);
    struct enc body = ENC_INIT;
    s3_xml_raw(&body, "<a>");
    for (int i = 0; i < 100; i++) {
        s3_xml_raw(&body, "<b></b>");
    }
    s3_xml_raw(&body, "</a>");
    assert_int_equal(s3_xml_tree_read(&arena, enc_slice(&body), 1u << 16, &root, NULL), S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED);
    assert_null(root);
    enc_free(&body);
    arena_done(&arena);
}

static enum s3_error read_repeated(const char *begin, const char *again, unsigned count, const char *end)
{
    struct arena arena;
    struct s3_xml_node *root;
    struct enc body = ENC_INIT;
    arena_init(&arena, 1u << 24);
    s3_xml_raw(&body, begin);
    for (unsigned i = 0; i < count; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "n%u", i);
        s3_xml_raw(&body, again);
        s3_xml_raw(&body, again[0] == ' ' ? name : "");
        s3_xml_raw(&body, again[0] == ' ' ? "='='" : "");
    }
    s3_xml_raw(&body, end);
    enum s3_error code = s3_xml_tree_read(&arena, enc_slice(&body), 1u << 22, &root, NULL);
    enc_free(&body);
    arena_done(&arena);
    return code;
}

static void elements_and_attributes_are_bounded(void **state)
{
    (void)state;
    assert_int_equal(read_repeated("<a>", "<b/>", S3_XML_NODES_MAX - 1, "</a>"), S3_ERROR_NONE);
    assert_int_equal(read_repeated("<a>", "<b/>", S3_XML_NODES_MAX, "</a>"), S3_ERROR_MALFORMED_XML);
    assert_int_equal(read_repeated("<!--don't--><a", " ", S3_XML_ATTRIBUTES_MAX, "/>"), S3_ERROR_NONE);
    assert_int_equal(read_repeated("<!--don't--><a", " ", S3_XML_ATTRIBUTES_MAX + 1, "/>"), S3_ERROR_MALFORMED_XML);
    assert_int_equal(read_repeated("<a b='>'>", "=", 1000, "</a>"), S3_ERROR_NONE); /* it is text */
    assert_int_equal(read_repeated("<!--", "=", 1000, "--><a/>"), S3_ERROR_NONE);
}

static enum s3_error read_numbered(const char *before, const char *after, unsigned count)
{
    struct enc body = ENC_INIT;
    for (unsigned i = 0; i < count; i++) {
        enc_format(&body, "%s%u%s", before, i, after);
    }
    enc_u8(&body, 0);
    const enum s3_error code = read_repeated("<a>", (const char *)body.data, 1, "</a>");
    enc_free(&body);
    return code;
}

static void different_names_are_bounded(void **state)
{
    (void)state;
    static const char *const forms[][2] = { { "<b", "/>" }, { "<?b", "?>" }, { "<b xml", "=''/>" } };
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        assert_int_equal(read_numbered(forms[i][0], forms[i][1], 900), S3_ERROR_NONE);
        assert_int_equal(read_numbered(forms[i][0], forms[i][1], 1100), S3_ERROR_MALFORMED_XML);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(documents),
        cmocka_unit_test(values_are_read),
        cmocka_unit_test(trees_are_written_as_they_were_read),
        cmocka_unit_test(limits_hold),
        cmocka_unit_test(elements_and_attributes_are_bounded),
        cmocka_unit_test(different_names_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
