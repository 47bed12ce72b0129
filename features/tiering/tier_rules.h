/*
 * tier_rules - judges whether the lifecycle rules of a remote's bucket could take a tier's data.
 *
 * It knows the forms of S3 and of Google Cloud Storage. Only what it recognizes is harmless. Pure.
 */
#ifndef FEATURES_TIERING_TIER_RULES_H
#define FEATURES_TIERING_TIER_RULES_H

#include "gateway/s3/documents/s3_xml_tree.h"

/* From best to worst. */
enum tier_rules_risk {
    TIER_RULES_HARMLESS,
    TIER_RULES_INTELLIGENT, /* harmless unless the bucket has an Intelligent-Tiering archive configuration */
    TIER_RULES_UNKNOWN,
    TIER_RULES_HARMFUL,
};

struct tier_rules_verdict {
    enum tier_rules_risk risk;
    struct slice rule; /* the ID of the worst rule, which may be empty; borrowed */
};

/* `rules`: the document, or NULL if it is malformed. */
struct tier_rules_verdict tier_rules_judge(const struct s3_xml_node *rules, struct slice prefix);
/* `list`: the answer to ListBucketIntelligentTieringConfigurations, or NULL if there is none. */
enum tier_rules_risk tier_rules_judge_archives(const struct s3_xml_node *list, struct slice prefix);

#endif
