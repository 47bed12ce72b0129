#include "gateway/request/object/edge_metrics.h"

#include "gateway/data/edge_cache.h"
#include "gateway/request/object/edge_answers.h"
#include "gateway/s3/metric_text.h"

#include <inttypes.h>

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
    metric_text_single(out, "cairn_cache_hit_bytes_total", "counter", "Stored bytes that were read from the cache.", stats.hit_bytes);
    metric_text_single(out, "cairn_cache_miss_bytes_total", "counter", "Stored bytes fetched from storage nodes.", stats.miss_bytes);
    metric_text_single(out, "cairn_cache_written_bytes_total", "counter", "Stored bytes that were written to the cache.",
                       stats.written_bytes);
    metric_text_single(out, "cairn_cache_skipped_bytes_total", "counter", "Bytes not cached because the disk was too slow.",
                       stats.skipped_bytes);
    metric_text_single(out, "cairn_cache_read_errors_total", "counter", "Records of the cache that were damaged or unreadable.",
                       stats.read_errors);
    metric_text_single(out, "cairn_cache_write_errors_total", "counter", "Cache writes that failed.", stats.write_errors);
    metric_text_single(out, "cairn_cache_late_reads_total", "counter", "Cache reads that timed out.", stats.late_reads);
    metric_text_single(out, "cairn_cache_used_bytes", "gauge", "Cache space in use.", stats.used_bytes);
    metric_text_single(out, "cairn_cache_size_bytes", "gauge", "Cache capacity, or 0 if its file could not be created.", stats.size_bytes);
    metric_text_single(out, "cairn_cache_queued_bytes", "gauge", "Bytes that wait to be written to the cache.", stats.queued_bytes);
    metric_text_single(out, "cairn_cache_loading", "gauge", "1 while the existing cache is being indexed.", stats.is_loading ? 1 : 0);
    metric_text_single(out, "cairn_cache_stale_reads_total", "counter", "Reads served from cached metadata.", hits);
    metric_text_single(out, "cairn_cache_answers_bytes", "gauge", "Memory used by cached metadata.", bytes);
}
