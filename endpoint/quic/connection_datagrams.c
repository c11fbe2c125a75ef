// SPDX-License-Identifier: BSD-3-Clause
// Datagrams of a connection (RFC 9221): voice. They leave before streams, and a lost one stays
// lost.
#include "endpoint/quic/connection_private.h"

#include <errno.h>
#include <string.h>

int quic_datagram(struct quic_connection *c, const void *data, size_t size)
{
	if (size > QUIC_DATAGRAM_MAX)
		return -EMSGSIZE;
	if (!c->open || c->over ||
		ngtcp2_conn_get_remote_transport_params(c->conn)->max_datagram_frame_size <
			QUIC_PACKET_SURE)
		return -ENOTCONN;
	struct datagrams *waiting = &c->datagrams;
	if (waiting->count == DATAGRAMS_MAX) { // the oldest would come too late
		waiting->first = (waiting->first + 1) % DATAGRAMS_MAX;
		waiting->count--;
	}
	struct datagram *last = &waiting->all[(waiting->first + waiting->count++) % DATAGRAMS_MAX];
	memcpy(last->bytes, data, size);
	last->size = size;
	return 0;
}

ngtcp2_ssize connection_write_datagram(
	struct quic_connection *c, uint8_t packet[static QUIC_PACKET_MAX], uint64_t now)
{
	struct datagrams *waiting = &c->datagrams;
	if (waiting->count == 0)
		return 0;
	struct datagram *first = &waiting->all[waiting->first];
	const ngtcp2_vec vector = {first->bytes, first->size};
	int taken = 0;
	ngtcp2_ssize size = ngtcp2_conn_writev_datagram(c->conn, NULL, NULL, packet,
		connection_room(c), &taken, NGTCP2_WRITE_DATAGRAM_FLAG_NONE, 0, &vector, 1, now);
	if (taken != 0) {
		waiting->first = (waiting->first + 1) % DATAGRAMS_MAX;
		waiting->count--;
	}
	return size;
}

static int on_datagram(
	ngtcp2_conn *conn, uint32_t flags, const uint8_t *data, size_t size, void *user)
{
	struct quic_connection *c = user;
	(void)conn, (void)flags;
	if (c->output.datagram != NULL)
		c->output.datagram(c->output.context, data, size);
	return 0;
}

void connection_hear_datagrams(ngtcp2_callbacks *callbacks)
{
	callbacks->recv_datagram = on_datagram;
}
