/*
 * The kinds of targets whose adapters this build leaves out (tools/dev/cmake/optional_deps.cmake). They keep their names, so that a new
 * target is refused with the cause, and one that another build has stored keeps its events.
 */
#include "features/remote/library.h"
#include "features/remote/targets/target_kind.h"

#ifdef CAIRN_WITHOUT_AMQP
const struct target_kind target_amqp = { .name = "amqp", .refusal = LIBRARY_LEFT_OUT("AMQP", "AMQP") };
#endif
#ifdef CAIRN_WITHOUT_KAFKA
const struct target_kind target_kafka = { .name = "kafka", .refusal = LIBRARY_LEFT_OUT("Kafka", "KAFKA") };
#endif
#ifdef CAIRN_WITHOUT_MQTT
const struct target_kind target_mqtt = { .name = "mqtt", .refusal = LIBRARY_LEFT_OUT("MQTT", "MQTT") };
#endif
#ifdef CAIRN_WITHOUT_NATS
const struct target_kind target_nats = { .name = "nats", .refusal = LIBRARY_LEFT_OUT("NATS", "NATS") };
#endif
#ifdef CAIRN_WITHOUT_POSTGRESQL
const struct target_kind target_postgresql = { .name = "postgresql", .refusal = LIBRARY_LEFT_OUT("PostgreSQL", "POSTGRESQL") };
#endif
#ifdef CAIRN_WITHOUT_REDIS
const struct target_kind target_redis = { .name = "redis", .refusal = LIBRARY_LEFT_OUT("Redis", "REDIS") };
#endif
