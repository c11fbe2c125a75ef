// SPDX-License-Identifier: BSD-3-Clause
// The reader of sockets.h.
#include "controlplane/machine/sockets.h"

#include "lib/host/sink_owner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_SIZE = 512 };

// The kernel prints each 32 bits of an address as the number that they are in memory.
static bool parse_address(const char *text, size_t digits, struct net_address *out)
{
	static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
	uint8_t bytes[16] = {0};
	if (digits != 8 && digits != 32)
		return false;
	for (size_t i = 0; i < digits; i += 8) {
		unsigned word;
		if (sscanf(text + i, "%8x", &word) != 1)
			return false;
		memcpy(bytes + i / 2, &word, sizeof(word));
	}
	if (digits == 8)
		*out = net_address_v4(bytes);
	else if (memcmp(bytes, mapped, sizeof(mapped)) == 0)
		*out = net_address_v4(bytes + sizeof(mapped));
	else
		*out = net_address_v6(bytes);
	return true;
}

bool sockets_parse_line(const char *line, bool connected_too, struct net_endpoint *out)
{
	char local[33], remote[33];
	unsigned port, remote_port, uid = 0;
	struct net_endpoint found = {0};
	if (sscanf(line, " %*u: %32[0-9A-F]:%4x %32[0-9A-F]:%4x %*s %*s %*s %*s %u", local, &port,
		    remote, &remote_port, &uid) < 4 ||
		uid == SINK_UID || (remote_port != 0 && !connected_too) || port == 0 ||
		!parse_address(local, strlen(local), &found.address))
		return false;
	found.port = (uint16_t)port;
	*out = found;
	return true;
}

static int read_file(const char *path, bool connected_too, struct net_endpoint **out, size_t *count)
{
	char line[LINE_SIZE];
	struct net_endpoint socket;
	int result = 0;
	FILE *file = fopen(path, "re");
	// Without IPv6 there is no udp6.
	if (!file)
		return errno == ENOENT ? 0 : -errno;
	while (!result && fgets(line, sizeof(line), file)) {
		if (!sockets_parse_line(line, connected_too, &socket))
			continue;
		struct net_endpoint *grown = reallocarray(*out, *count + 1, sizeof(*grown));
		if (!grown) {
			result = -ENOMEM;
			break;
		}
		*out = grown;
		grown[(*count)++] = socket;
	}
	fclose(file);
	return result;
}

int sockets_read(bool connected_too, struct net_endpoint **out, size_t *count)
{
	*out = NULL;
	*count = 0;
	int result = read_file("/proc/net/udp", connected_too, out, count);
	return result ? result : read_file("/proc/net/udp6", connected_too, out, count);
}

bool sockets_meet(
	const struct net_endpoint *socket, const struct net_address *addresses, unsigned count)
{
	static const struct net_address any_v6 = {.family = NET_IPV6};
	static const struct net_address any_v4 = {.family = NET_IPV4};
	for (unsigned i = 0; i < count; i++)
		if (net_address_equal(&socket->address, &addresses[i]) ||
			net_address_equal(&socket->address, &any_v6) ||
			(addresses[i].family == NET_IPV4 &&
				net_address_equal(&socket->address, &any_v4)))
			return true;
	return false;
}
