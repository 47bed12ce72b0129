/* admin_class - what other admin commands need of storage classes. Each function returns the HTTP status. Thread: an admin command's. */
#ifndef SERVER_ADMIN_CLUSTER_ADMIN_CLASS_H
#define SERVER_ADMIN_CLUSTER_ADMIN_CLASS_H

#include "common/base/storage_class.h"

struct server;

unsigned admin_class_name_check(const char *name, struct error *e);
/* The metadata service refuses a list that loses a tier with data, also if the data arrived after admin_class_empty_check(). */
unsigned admin_class_list_put(struct server *server, const struct storage_classes *list, struct error *e);
/* 409, with the remedy, if the class has data at a remote. It may be NULL. */
unsigned admin_class_empty_check(struct server *server, const struct storage_class *class, struct error *e);

#endif
