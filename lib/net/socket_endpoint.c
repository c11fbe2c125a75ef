// SPDX-License-Identifier: BSD-3-Clause
#include "lib/net/socket_endpoint.h"

#include <netinet/in.h>

socklen_t socket_endpoint_write(const struct net_endpoint *e, struct sockaddr_storage *out)
{
	memset(out, 0, sizeof(*out));
	if (e->address.family == NET_IPV4) {
		struct sockaddr_in *in = (struct sockaddr_in *)out;
		in->sin_family = AF_INET;
		in->sin_port = htons(e->port);
		memcpy(&in->sin_addr, e->address.bytes, 4);
		return sizeof(*in);
	}
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)out;
	in6->sin6_family = AF_INET6;
	in6->sin6_port = htons(e->port);
	memcpy(&in6->sin6_addr, e->address.bytes, 16);
	return sizeof(*in6);
}

void socket_endpoint_read(const struct sockaddr_storage *s, struct net_endpoint *out)
{
	memset(out, 0, sizeof(*out));
	if (s->ss_family == AF_INET) {
		const struct sockaddr_in *in = (const struct sockaddr_in *)s;
		out->address = net_address_v4(&in->sin_addr);
		out->port = ntohs(in->sin_port);
	} else {
		const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)s;
		out->address = net_address_v6(&in6->sin6_addr);
		out->port = ntohs(in6->sin6_port);
	}
}
