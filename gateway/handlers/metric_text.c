#include "gateway/handlers/metric_text.h"

void metric_text_family(struct enc *out, const char *name, const char *type, const char *help)
{
    enc_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void metric_text_label(struct enc *out, struct slice value)
{
    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = value.data[i];
        if (c == '"' || c == '\\' || c == '\n') {
            enc_u8(out, '\\');
        }
        enc_u8(out, c == '\n' ? 'n' : c);
    }
}
