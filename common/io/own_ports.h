/*
 * own_ports - the ports of this machine that its processes reach directly, although the cluster knows them by another address.
 *
 * That address may not work from the inside, as behind NAT without hairpinning, or while DNS fails.
 */
#ifndef COMMON_IO_OWN_PORTS_H
#define COMMON_IO_OWN_PORTS_H

/* Both are "HOST:PORT", and are copied. Thread: the main one, before any connection is made. */
void own_ports_add(const char *advertised, const char *local);
/* The address to connect to in place of this one, or else this one. Thread: any. */
const char *own_ports_translate(const char *address);

#endif
