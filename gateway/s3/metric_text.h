/* metric_text - pieces of Prometheus' text format. Pure. */
#ifndef GATEWAY_S3_METRIC_TEXT_H
#define GATEWAY_S3_METRIC_TEXT_H

#include "common/base/codec.h"

void metric_text_family(struct enc *out, const char *name, const char *type, const char *help);
/* The value of a label, without its quotes. */
void metric_text_label(struct enc *out, struct slice value);
/* A family with one sample and no labels. */
void metric_text_single(struct enc *out, const char *name, const char *type, const char *help, uint64_t value);

#endif
