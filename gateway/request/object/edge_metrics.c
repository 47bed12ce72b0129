#include "gateway/request/object/edge_metrics.h"

#include "gateway/data/edge_cache.h"
#include "gateway/request/object/edge_answers.h"
#include "gateway/s3/metric_text.h"

#include <inttypes.h>

static void single(struct enc *out, const char *name, const char *type, const char *help, uint64_t value)
{
    metric_text_family(out, name, type, help);
    enc_format(out, "%s %" PRIu64 "\n", name, value);
}

void edge_metrics_write(const struct gateway_config *config, struct enc *out)
{
    struct edge_cache_stats stats = { .size_bytes = 0 };
    uint64_t hits, bytes;
    if (config->edge_answers == NULL) {
        return;
    }
    if (config->edge_cache != NULL) {
        edge_cache_stats(config->edge_cache, &stats);
    }
    edge_answers_stats(config->edge_answers, &hits, &bytes);
    single(out, "cairn_cache_hit_bytes_total", "counter", "Bytes of objects that were read from the cache.", stats.hit_bytes);
    single(out, "cairn_cache_miss_bytes_total", "counter", "Bytes of objects that storage nodes were asked for.", stats.miss_bytes);
    single(out, "cairn_cache_written_bytes_total", "counter", "Bytes of objects that were written to the cache.", stats.written_bytes);
    single(out, "cairn_cache_skipped_bytes_total", "counter", "Bytes that were not kept because the disk was behind.", stats.skipped_bytes);
    single(out, "cairn_cache_read_errors_total", "counter", "Records of the cache that were damaged or unreadable.", stats.read_errors);
    single(out, "cairn_cache_write_errors_total", "counter", "Records that the cache's disk did not take.", stats.write_errors);
    single(out, "cairn_cache_late_reads_total", "counter", "Reads of the cache that were given up for their time.", stats.late_reads);
    single(out, "cairn_cache_used_bytes", "gauge", "Of the cache's size.", stats.used_bytes);
    single(out, "cairn_cache_size_bytes", "gauge", "What the cache may hold; 0: its file could not be made.", stats.size_bytes);
    single(out, "cairn_cache_queued_bytes", "gauge", "Bytes that wait to be written to the cache.", stats.queued_bytes);
    single(out, "cairn_cache_loading", "gauge", "1 while the cache of an earlier run is looked through.", stats.is_loading ? 1 : 0);
    single(out, "cairn_cache_stale_reads_total", "counter", "Reads that asked no voter, as their bucket allows.", hits);
    single(out, "cairn_cache_answers_bytes", "gauge", "Memory of the answers that are kept for such reads.", bytes);
}
