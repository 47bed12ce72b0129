#include "gateway/s3/metric_text.h"

#include "gateway/s3/s3_uri.h"

void metric_text_family(struct enc *out, const char *name, const char *type, const char *help)
{
    enc_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void metric_text_label(struct enc *out, struct slice value)
{
    bool is_utf8 = s3_utf8_valid(value); /* else Prometheus would refuse the whole answer */
    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = is_utf8 || value.data[i] < 0x80 ? value.data[i] : '?';
        if (c == '"' || c == '\\' || c == '\n') {
            enc_u8(out, '\\');
        }
        enc_u8(out, c == '\n' ? 'n' : c);
    }
}

void metric_text_single(struct enc *out, const char *name, const char *type, const char *help, uint64_t value)
{
    metric_text_family(out, name, type, help);
    enc_format(out, "%s %llu\n", name, (unsigned long long)value);
}
