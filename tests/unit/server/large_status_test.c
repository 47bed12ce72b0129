/* large_status_test - a mock status of a large cluster can be forwarded, and its advice and its table of disks stay short. */
#include "common/base/cluster_size.h"
#include "common/messages/cluster_messages.h"
#include "server/admin/admin_reply_text.h"
#include "server/admin/cluster/status_advice.h"
#include "tools/cli/disk_format.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static void disk_write(struct enc *text, unsigned *seed)
{
    unsigned r[12];
    for (size_t i = 0; i < sizeof(r) / sizeof(r[0]); i++) {
        r[i] = (unsigned)rand_r(seed) * 3;
    }
    enc_format(text, "{\"id\":\"%08x%08x%08x%08x\",\"node\":\"storage-%u.example.com\",\"path\":\"/srv/cairn/d%u\",", r[0], r[1], r[2],
               r[3], r[4] % 1024, r[5] % 32);
    enc_format(text,
               "\"state\":\"online\",\"placement\":\"in\",\"needs_attention\":false,\"medium\":\"hdd\",\"medium_source\":\"detected\",");
    enc_format(text, "\"reason\":\"\",\"filesystem\":null,\"total_bytes\":20000588955648,\"free_bytes\":%llu,\"used_bytes\":%llu,",
               r[6] * 4096ull, r[7] * 4096ull);
    enc_format(text, "\"dead_bytes\":%u,\"shards\":%u,\"write_queue_bytes\":%u,\"fsyncs\":%u,\"scrub_age_seconds\":%u},", r[8], r[9] >> 8,
               r[10] >> 8, r[11] >> 4, r[4] >> 11);
}

static void all_disks_fit_into_a_frame(void **state)
{
    struct enc text = ENC_INIT, frame = ENC_INIT, back = ENC_INIT;
    struct admin_reply reply;
    unsigned seed = 1;
    (void)state;
    for (unsigned i = 0; i < CLUSTER_DISKS_MAX; i++) {
        disk_write(&text, &seed);
    }
    assert_false(admin_reply_text_encode(&frame, 200, enc_slice(&text), LEVEL_LARGE - 1));
    assert_true(admin_reply_text_encode(&frame, 200, enc_slice(&text), LEVEL_LARGE));
    print_message("%zu bytes travel as %zu\n", text.len, frame.len);
    assert_int_equal(admin_reply_decode(enc_slice(&frame), &reply), ERRC_OK);
    assert_true(admin_reply_text_unpack(reply.text, &back) && slice_equal(enc_slice(&back), enc_slice(&text)));
    assert_false(admin_reply_text_unpack(slice_of(reply.text.data, 1000), &back));
    enc_free(&text);
    enc_free(&frame);
    enc_free(&back);
}

/* Nodes of 16 disks are offline, and one disk of another node. */
static json_t *status_with_outage(unsigned node_count)
{
    json_t *disks = json_array();
    for (unsigned i = 0; i <= node_count * 16; i++) {
        (void)json_array_append_new(disks, json_pack("{s:o,s:o,s:s}", "node", json_sprintf("s%u", i / 16), "path",
                                                     json_sprintf("/d%u", i % 16), "state", "absent"));
    }
    return json_pack("{s:{},s:i,s:b,s:O,s:o}", "links", "degraded_stripes", 1, "disks_abridged", true, "disks", disks, "disks_away", disks);
}

static void advice_is_summed_up_by_node(void **state)
{
    json_auto_t *few = status_with_outage(2), *many = status_with_outage(255);
    (void)state;
    status_advice_add(few);
    status_advice_add(many);
    assert_int_equal(json_array_size(json_object_get(few, "problems")), 3);
    const json_t *problems = json_object_get(many, "problems");
    assert_int_equal(json_array_size(problems), 13);
    assert_non_null(strstr(json_string_value(json_object_get(json_array_get(problems, 12), "text")), "244 more"));
}

static void table_expect(unsigned node_count, const char *wanted)
{
    json_auto_t *status = status_with_outage(node_count);
    char text[4096] = "";
    FILE *file = tmpfile();
    const int saved = dup(STDOUT_FILENO);
    assert_true(fflush(stdout) == 0 && dup2(fileno(file), STDOUT_FILENO) >= 0);
    format_status_disks(status);
    assert_true(fflush(stdout) == 0 && dup2(saved, STDOUT_FILENO) >= 0);
    assert_in_range(pread(fileno(file), text, sizeof(text) - 1, 0), 1, 24 * 100);
    assert_non_null(strstr(text, wanted));
    assert_true(fclose(file) == 0 && close(saved) == 0);
}

static void the_table_stays_short(void **state)
{
    (void)state;
    table_expect(2, "s2:/d0");
    table_expect(255, "and 4061 more");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_disks_fit_into_a_frame),
        cmocka_unit_test(advice_is_summed_up_by_node),
        cmocka_unit_test(the_table_stays_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
