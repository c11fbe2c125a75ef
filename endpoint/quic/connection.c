// SPDX-License-Identifier: BSD-3-Clause
// See connection.h. ngtcp2 does the protocol. connection_streams.c has the streams.
#include "endpoint/quic/connection_private.h"
#include "endpoint/quic/packet_keys.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	OWN_ID_SIZE = 8,
	MS = 1000000,
	// Packets. Fewer are acknowledged after an eighth of the round trip, or when one is
	// missing.
	ACKNOWLEDGED_AT_ONCE = 1000,
	SHORT_MAX = 300, // bytes of an acknowledgement
	HOLD_MS = 3,
	KEPT_LONGER_MS = 2, // the peer sends an acknowledgement with its next tick
	LATE_MS = 10,
	TURNS_MAX = 64,
	LONG_LOST_MS = 1000, // without any acknowledgement, long packets may be the reason
};

static void end(struct quic_connection *c, enum quic_end why)
{
	if (c->over)
		return;
	c->over = true;
	c->output.ended(c->output.context, why);
}

// Returns the time to pass to ngtcp2, which aborts if its clock goes back.
static uint64_t advance(struct quic_connection *c, uint64_t now)
{
	c->seen = now > c->seen ? now : c->seen;
	return c->seen;
}

// ---- what ngtcp2 tells ----

// The client's is confirmed by the server; the server's, once it is complete.
static int on_open(ngtcp2_conn *conn, void *user)
{
	struct quic_connection *c = user;
	(void)conn;
	c->open = true;
	c->output.open(c->output.context);
	return 0;
}

static void draw(void *out, size_t size, const struct quic_config *config)
{
	if (config->random != NULL)
		config->random(config->random_context, out, size);
	else
		randombytes_buf(out, size);
}

// By an odd byte, ngtcp2 decides to clear the bit that quic_is_datagram looks for (RFC 9287). BBR
// draws bytes as well, and does not mind.
static void on_random(uint8_t *out, size_t size, const ngtcp2_rand_ctx *context)
{
	draw(out, size, context->native_handle);
	if (size == 1)
		*out &= 0xFE;
}

static int on_new_id(ngtcp2_conn *conn, ngtcp2_cid *id, uint8_t *token, size_t size, void *user)
{
	struct quic_connection *c = user;
	(void)conn;
	draw(id->data, size, &c->config);
	id->datalen = size;
	draw(token, NGTCP2_STATELESS_RESET_TOKENLEN, &c->config);
	return 0;
}

static int on_completed(ngtcp2_conn *conn, void *user)
{
	return ngtcp2_conn_is_server(conn) ? on_open(conn, user) : 0;
}

// packet_keys.h, connection_streams.c and connection_datagrams.c add the others.
static const ngtcp2_callbacks callbacks = {
	.client_initial = ngtcp2_crypto_client_initial_cb,
	.recv_client_initial = ngtcp2_crypto_recv_client_initial_cb,
	.handshake_completed = on_completed,
	.recv_crypto_data = ngtcp2_crypto_recv_crypto_data_cb,
	.recv_retry = ngtcp2_crypto_recv_retry_cb,
	.get_path_challenge_data = ngtcp2_crypto_get_path_challenge_data_cb,
	.version_negotiation = ngtcp2_crypto_version_negotiation_cb,
	.rand = on_random,
	.get_new_connection_id = on_new_id,
	.handshake_confirmed = on_open,
};

// ---- beginning and end ----

static ngtcp2_conn *conn_of(ngtcp2_crypto_conn_ref *reference)
{
	return ((struct quic_connection *)reference->user_data)->conn;
}

// first: the header of the client's first packet, for the server.
static int make(struct quic_connection *c, const ngtcp2_pkt_hd *first, uint64_t now)
{
	ngtcp2_path path = connection_path(c);
	ngtcp2_callbacks all = callbacks;
	ngtcp2_settings settings;
	ngtcp2_transport_params params;
	ngtcp2_cid own = {.datalen = OWN_ID_SIZE}, theirs = {.datalen = QUIC_ID_SIZE};
	int result;
	packet_keys_hear(&all);
	connection_hear_streams(&all);
	connection_hear_datagrams(&all);
	ngtcp2_settings_default(&settings);
	settings.initial_ts = advance(c, now);
	settings.cc_algo = NGTCP2_CC_ALGO_BBR;
	settings.max_tx_udp_payload_size = QUIC_PACKET_MAX;
	settings.ack_thresh = ACKNOWLEDGED_AT_ONCE;
	settings.handshake_timeout = (uint64_t)QUIC_HANDSHAKE_MS * MS;
	settings.max_stream_window = QUIC_WINDOW;
	settings.max_window = 2 * QUIC_WINDOW;
	settings.rand_ctx.native_handle = &c->config;
	if (c->config.rtt_ms != 0)
		settings.initial_rtt = (uint64_t)c->config.rtt_ms * MS;
	ngtcp2_transport_params_default(&params);
	params.initial_max_stream_data_bidi_local = QUIC_WINDOW;
	params.initial_max_stream_data_bidi_remote = QUIC_WINDOW;
	params.initial_max_data = 2 * QUIC_WINDOW;
	params.initial_max_streams_bidi = QUIC_STREAMS_MAX / 2;
	params.max_idle_timeout = (uint64_t)QUIC_IDLE_MS * MS;
	params.max_datagram_frame_size = QUIC_PACKET_SURE;
	draw(own.data, own.datalen, &c->config);
	if (first != NULL) {
		params.original_dcid = first->dcid;
#if NGTCP2_VERSION_NUM >= 0x010000
		params.original_dcid_present = 1;
#endif
		result = ngtcp2_conn_server_new(&c->conn, &first->scid, &own, &path,
			NGTCP2_PROTO_VER_V1, &all, &settings, &params, NULL, c);
	} else {
		memcpy(theirs.data, c->config.id, QUIC_ID_SIZE);
		result = ngtcp2_conn_client_new(&c->conn, &theirs, &own, &path, NGTCP2_PROTO_VER_V1,
			&all, &settings, &params, NULL, c);
	}
	if (result != 0)
		return -ENOMEM;
	ngtcp2_conn_set_tls_native_handle(c->conn, c->identity.session);
	return 0;
}

int quic_begin(struct quic_connection **out, const struct quic_config *config,
	const struct quic_output *output, uint64_t now)
{
	struct quic_connection *c = calloc(1, sizeof(*c));
	if (c == NULL)
		return -ENOMEM;
	c->config = *config;
	c->output = *output;
	c->begun = c->progress_at = c->seen = c->due = now;
	c->direct = config->direct;
	c->place.sin_family = AF_INET;
	c->identity.reference = (ngtcp2_crypto_conn_ref){conn_of, c};
	memcpy(c->identity.peer, config->peer, QUIC_KEY_SIZE);
	memcpy(c->identity.secret, config->secret, QUIC_SECRET_SIZE);
	int result = quic_identity_begin(&c->identity, config->client, &config->signing);
	sodium_memzero(&c->config.signing, sizeof(c->config.signing));
	sodium_memzero(c->config.secret, sizeof(c->config.secret));
	if (result == 0 && config->client)
		result = make(c, NULL, now);
	if (result != 0) {
		quic_free(c);
		return result;
	}
	*out = c;
	return 0;
}

void quic_free(struct quic_connection *c)
{
	if (c == NULL)
		return;
	if (c->conn != NULL)
		ngtcp2_conn_del(c->conn);
	for (unsigned i = 0; i < QUIC_STREAMS_MAX; i++)
		queue_free(&c->streams[i].queue);
	quic_identity_end(&c->identity);
	sodium_memzero(c, sizeof(*c));
	free(c);
}

static void say_goodbye(struct quic_connection *c, int error, uint64_t now)
{
	uint8_t packet[QUIC_PACKET_MAX];
	ngtcp2_ccerr why;
	ngtcp2_ccerr_default(&why);
	if (error == NGTCP2_ERR_CRYPTO)
		ngtcp2_ccerr_set_tls_alert(&why, ngtcp2_conn_get_tls_alert(c->conn), NULL, 0);
	else if (error != 0)
		ngtcp2_ccerr_set_liberr(&why, error, NULL, 0);
	ngtcp2_ssize size = ngtcp2_conn_write_connection_close(
		c->conn, NULL, NULL, packet, sizeof(packet), &why, advance(c, now));
	if (size > 0)
		c->output.send(c->output.context, packet, (size_t)size);
}

void quic_close(struct quic_connection *c, uint64_t now)
{
	if (!c->over && c->conn != NULL)
		say_goodbye(c, 0, now);
	c->over = true;
}

static void fail(struct quic_connection *c, int error, uint64_t now)
{
	if (error == NGTCP2_ERR_DRAINING || error == NGTCP2_ERR_CLOSING) {
		end(c, QUIC_CLOSED);
		return;
	}
	if (error == NGTCP2_ERR_IDLE_CLOSE || error == NGTCP2_ERR_HANDSHAKE_TIMEOUT ||
		error == NGTCP2_ERR_DROP_CONN) {
		end(c, QUIC_SILENT);
		return;
	}
	say_goodbye(c, error, now);
	end(c, c->identity.stranger ? QUIC_STRANGER : QUIC_FAILED);
}

// ---- datagrams ----

bool quic_heard(struct quic_connection *c)
{
	bool heard = c->heard;
	c->heard = false;
	return heard;
}

static bool accepts(ngtcp2_pkt_hd *first, const uint8_t *data, size_t size, const uint8_t *id)
{
	return ngtcp2_accept(first, data, size) == 0 && first->version == NGTCP2_PROTO_VER_V1 &&
	       first->dcid.datalen == QUIC_ID_SIZE &&
	       sodium_memcmp(first->dcid.data, id, QUIC_ID_SIZE) == 0;
}

bool quic_is_first_packet(const uint8_t *data, size_t size, const uint8_t id[static QUIC_ID_SIZE])
{
	ngtcp2_pkt_hd first;
	return accepts(&first, data, size, id);
}

// Returns the latest round trip, without the time that the peer kept its acknowledgement. ngtcp2
// takes that off only in the average, of which the latest is an eighth. It takes nothing off if
// less than the shortest round trip would remain (RFC 9002 5.3). Such a packet has met no queue.
static uint64_t round_trip(const ngtcp2_conn_info *was, const ngtcp2_conn_info *is)
{
	const uint64_t averaged = 8 * is->smoothed_rtt - 7 * was->smoothed_rtt;
	if (averaged >= is->min_rtt && averaged < is->latest_rtt - NGTCP2_MICROSECONDS)
		return averaged;
	uint64_t kept = is->smoothed_rtt / 8;
	kept = kept < NGTCP2_DEFAULT_MAX_ACK_DELAY ? kept : NGTCP2_DEFAULT_MAX_ACK_DELAY;
	return is->latest_rtt - is->min_rtt <= kept + (uint64_t)KEPT_LONGER_MS * MS
		       ? is->min_rtt
		       : is->latest_rtt;
}

static void read_packet(struct quic_connection *c, const uint8_t *data, size_t size, uint64_t now)
{
	ngtcp2_path path = connection_path(c);
	const ngtcp2_pkt_info info = {0};
	ngtcp2_conn_info was = {0}, is;
	now = advance(c, now);
	c->acknowledged = false;
	if (c->yields)
		ngtcp2_conn_get_conn_info(c->conn, &was);
	int result = ngtcp2_conn_read_pkt(c->conn, &path, &info, data, size, now);
	if (c->acknowledged)
		c->progress_at = now;
	if (c->yields && c->acknowledged) {
		ngtcp2_conn_get_conn_info(c->conn, &is);
		bucket_round_trip(&c->bucket, round_trip(&was, &is), now);
	}
	if (result != 0)
		fail(c, result, now);
}

static uint64_t held_due(const struct quic_connection *c)
{
	return c->held_count > 0 ? c->held[c->held_first].due : QUIC_NEVER;
}

// BBR has as much on its way as two of the shortest round trips take. Between neighbours these are
// shorter than the pauses of a busy host, so the line would stand idle most of the time. That is
// why short packets, which are acknowledgements, are read a little later than they have come.
static void read_held(struct quic_connection *c, uint64_t now)
{
	const struct held *first = &c->held[c->held_first];
	c->held_first = (c->held_first + 1) % HELD_MAX;
	c->held_count--;
	read_packet(c, first->bytes, first->size, now);
}

// Tells whether a packet is read later. A sender holds long ones too, because those that validate a
// path carry acknowledgements. BBR would keep one short round trip for ten seconds.
static bool holds(const struct quic_connection *c, size_t size)
{
	return !c->open || (size > SHORT_MAX ? connection_sends(c) : connection_has_streams(c));
}

void quic_receive(struct quic_connection *c, const uint8_t *data, size_t size, uint64_t now)
{
	if (c->over || size == 0 || size > QUIC_PACKET_MAX)
		return;
	if (c->conn == NULL) {
		ngtcp2_pkt_hd first;
		if (!accepts(&first, data, size, c->config.id))
			return;
		if (make(c, &first, now) != 0) {
			end(c, QUIC_FAILED);
			return;
		}
	}
	if (!holds(c, size)) {
		read_packet(c, data, size, now);
		return;
	}
	if (c->held_count == HELD_MAX)
		read_held(c, now);
	struct held *last = &c->held[(c->held_first + c->held_count++) % HELD_MAX];
	last->due = now + (uint64_t)HOLD_MS * MS;
	last->size = size;
	memcpy(last->bytes, data, size);
}

void quic_moved(struct quic_connection *c, bool direct)
{
	c->stays_short = c->stays_short || c->direct;
	c->direct = direct;
	c->moved = true;
}

// ngtcp2 begins anew on another path: round trips, the congestion window, the size of packets. Only
// the client can, after the handshake, and not with peers that forbid it.
static void move(struct quic_connection *c, uint64_t now)
{
	c->place.sin_port++;
	const ngtcp2_path path = connection_path(c);
	const int result = c->config.client
				   ? ngtcp2_conn_initiate_immediate_migration(c->conn, &path, now)
				   : NGTCP2_ERR_INVALID_STATE;
	c->moved = result == NGTCP2_ERR_CONN_ID_BLOCKED; // the peer gives another one soon
	if (result == 0)
		c->stays_short = false;
	else
		c->place.sin_port--;
}

bool quic_is_mtu_probe(const struct quic_connection *c, size_t size)
{
	return size > QUIC_PACKET_SURE && c->conn != NULL &&
	       size > ngtcp2_conn_get_path_max_tx_udp_payload_size(c->conn);
}

// The line may become another one, and nobody notices. What is lost is sent again in short packets.
static void watch_long(struct quic_connection *c, uint64_t now)
{
	ngtcp2_conn_info stat;
	ngtcp2_conn_get_conn_info(c->conn, &stat);
	if (stat.bytes_in_flight == 0)
		c->progress_at = now;
	else if (now >= c->progress_at + (uint64_t)LONG_LOST_MS * MS)
		c->stays_short = true;
}

void quic_yield(struct quic_connection *c, bool yields, uint64_t now)
{
	if (yields && !c->yields)
		bucket_begin(&c->bucket, now);
	c->yields = yields;
}

// Also with what was lost: after a change of line, that can be a thousand packets.
static bool waits_for_bucket(struct quic_connection *c, uint64_t now)
{
	return c->yields && c->open && bucket_due(&c->bucket, now) > now;
}

static uint64_t tick(struct quic_connection *c, uint64_t now)
{
	uint8_t packet[QUIC_PACKET_MAX];
	if (c->over)
		return QUIC_NEVER;
	if (c->conn == NULL) {
		uint64_t due = c->begun + (uint64_t)QUIC_HANDSHAKE_MS * MS;
		if (now < due)
			return due;
		end(c, QUIC_SILENT);
		return QUIC_NEVER;
	}
	while (held_due(c) <= now && !c->over)
		read_held(c, now);
	if (c->over)
		return QUIC_NEVER;
	int result = 0;
	if (c->moved && c->open)
		move(c, now);
	if (connection_room(c) > QUIC_PACKET_SURE)
		watch_long(c, now);
	if (ngtcp2_conn_get_expiry(c->conn) <= now)
		result = ngtcp2_conn_handle_expiry(c->conn, now);
	for (ngtcp2_ssize size = 1; result == 0 && size > 0;) {
		size = connection_write_datagram(c, packet, now);
		if (size > 0)
			c->output.send(c->output.context, packet, (size_t)size);
		else
			result = (int)size;
	}
	size_t quantum = ngtcp2_conn_get_send_quantum(c->conn);
	for (size_t sent = 0; result == 0 && sent < quantum && !waits_for_bucket(c, now);) {
		ngtcp2_ssize size = connection_write(c, packet, now);
		if (size <= 0) {
			result = (int)size;
			break;
		}
		c->output.send(c->output.context, packet, (size_t)size);
		sent += (size_t)size;
		if (c->yields)
			bucket_spend(&c->bucket, (size_t)size);
	}
	if (result != 0) {
		fail(c, result, now);
		return QUIC_NEVER;
	}
	ngtcp2_conn_update_pkt_tx_time(c->conn, now);
	const uint64_t held = held_due(c);
	uint64_t at = waits_for_bucket(c, now) ? bucket_due(&c->bucket, now)
					       : ngtcp2_conn_get_expiry(c->conn);
	at = held < at ? held : at;
	return at > now ? at : now + 1; // some of ngtcp2's are done only after their time
}

// A busy host calls late. What was due in between leaves as if it had not, because ngtcp2 spreads
// packets over the time from each to the next: BBR would take the pauses for a slower line. Beside
// a voice it does not, because that would wait behind all of it.
uint64_t quic_tick(struct quic_connection *c, uint64_t now)
{
	const uint64_t latest = (uint64_t)LATE_MS * MS;
	uint64_t at = c->due < now && now - c->due > latest ? now - latest : c->due;
	at = at > c->seen ? at : c->seen;
	for (unsigned turn = 0; turn < TURNS_MAX && at < now && !c->over && !c->yields; turn++) {
		c->seen = at;
		at = tick(c, at);
	}
	return c->due = tick(c, advance(c, now));
}
