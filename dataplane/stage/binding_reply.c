// SPDX-License-Identifier: BSD-3-Clause
// Binding requests, answered without state (RFC 8489 section 12, RFC 5780). The reply goes back the
// way the request came: Ethernet addresses change places, tags stay.
//
// Nothing optional: no SOFTWARE, no reason phrase, FINGERPRINT only for who sent one. Counted in IP
// bytes a reply is at most 1.4 times its request; a bare request (48 bytes over IPv4, 68 over IPv6)
// gets 60 and 92. RFC 5780, where two addresses of the family are configured:
// - OTHER-ADDRESS, RESPONSE-ORIGIN and MAPPED-ADDRESS are added while the reply stays under that
//   bound, as it does for larger requests. Bare requests cannot carry them under it (96 bytes for
//   48), but they are how every RFC 5780 client begins. What a reply is over the bound is therefore
//   paid from a small allowance of the source prefix (guard_budgets.h): over time a prefix gets no
//   more than 1.4 times what it sent and 128 bytes a second. If the allowance is short,
//   MAPPED-ADDRESS is left out, and without allowance all that do not fit are.
// - CHANGE-REQUEST is served: the reply comes from the other address, port, or both.
// - RESPONSE-PORT is served; who may forge a source address could forge that port as well.
// - PADDING draws a 420: it asks for a reply in fragments, which no server should send to a source
//   address that may be forged. Without a second address all three are unknown attributes, as RFC
//   5780 6.1 has it.
//
// With one address, but STUN ports (lib/wire/stun_ports.h), CHANGE-REQUEST is served as far as it
// asks for another port: the reply comes from the last of them, and what was sent to that one is
// answered from the listen port. Who asks for another address gets the 420. RESPONSE-PORT is
// served, too: without it nobody can find out how long a NAT keeps a mapping.
//
// Clients of RFC 3489 send 16 random bytes where the magic cookie and 12 others are now. They get
// these bytes back, MAPPED-ADDRESS instead of XOR-MAPPED-ADDRESS (RFC 5389 12.2), and the numbers
// that RFC 5780's attributes had. Many of them send a CHANGE-REQUEST that asks for no change, which
// every relay serves. RESPONSE-ADDRESS, which would send the reply to anybody, draws a 420.
//
// Proofs of address (lib/wire/address_proof.h) are made for who asks. Each adds as much to the
// reply as its question does to the request, so they always fit; RFC 5780's attributes come behind
// them.
//
// USERNAME, MESSAGE-INTEGRITY and the other credentials are known and not looked at: Binding needs
// none (RFC 8489 9 leaves it to the server). Owner worker.
#include "dataplane/stage/answer.h"
#include "dataplane/stage/binding_request.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/relay.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/address_proof.h"
#include "lib/wire/stun.h"
#include "lib/wire/stun_ports.h"

#include <netinet/in.h>
#include <sodium.h>

enum { REPLY_MAX = 192 };

// ---- how every reply of success begins: the header and the client's address ----

// What is the same in all of a family, as its bytes on the wire lie in little-endian words.
struct reply_template {
	uint32_t header;    // success, length of what follows the header
	uint32_t attribute; // XOR-MAPPED-ADDRESS, its length
	uint32_t family;
	unsigned length; // of all
};

static const struct reply_template template_ipv4 = {0x0C000101, 0x08002000, 0x0100, 32};
static const struct reply_template template_ipv6 = {0x18000101, 0x14002000, 0x0200, 44};
static const uint32_t mapped_address = 0x2100; // the difference to MAPPED-ADDRESS, which has no XOR

enum { START_WORDS = 6 };

static uint64_t load64(const uint8_t *p)
{
	uint64_t word;
	memcpy(&word, p, sizeof(word));
	return word;
}

static uint32_t load32(const uint8_t *p)
{
	uint32_t word;
	memcpy(&word, p, sizeof(word));
	return word;
}

// Made in registers, without a look at what was just stored. request: its header, from which the
// cookie (or what a classic client has there) and the transaction come.
static inline __attribute__((always_inline)) void reply_start(uint64_t out[static START_WORDS],
	const uint8_t *request, const struct headers *h, const struct reply_template *template,
	bool classic)
{
	uint32_t cookie = load32(request + 4), last = load32(request + 16);
	uint64_t transaction = load64(request + 8);
	uint32_t attribute = template->attribute ^ (classic ? mapped_address : 0);
	uint32_t mask = classic ? 0 : cookie;
	uint32_t port = (uint16_t)(datagram_be16(h->source_port) ^ mask);
	out[0] = template->header | (uint64_t)cookie << 32;
	out[1] = transaction;
	out[2] = last | (uint64_t)attribute << 32;
	out[3] = (template->family | port << 16) | (uint64_t)(load32(h->source) ^ mask) << 32;
	if (template->length <= 4 * sizeof(*out))
		return;
	out[4] = load64(h->source + 4) ^ (classic ? 0 : transaction);
	out[5] = load32(h->source + 12) ^ (classic ? 0 : last);
}

// ---- requests without attributes, as browsers and most tools send them ----

// The reply is its start alone and is written over the request: no parser, no builder.
static bool is_bare(const struct pass *pass, unsigned at)
{
	// Binding request, length 0, magic cookie.
	static const uint64_t start = 0x42A4122100000100;
	const struct headers *h = &pass->burst.headers[at];
	return h->payload_length == STUN_HEADER_LENGTH &&
	       load64(pass_frame(pass, at) + h->payload_offset) == start &&
	       !pass->burst.worker->addresses->behaviour_discovery &&
	       pass->burst.mbufs[at]->nb_segs == 1;
}

static inline uint16_t checksum_of(
	const uint64_t *reply, unsigned words, const struct datagram *d, unsigned udp_length)
{
	uint64_t sum = datagram_pseudo_sum(d->source, d->destination, d->family, udp_length) +
		       datagram_be16(d->source_port) + datagram_be16(d->destination_port) +
		       datagram_be16(udp_length);
	for (unsigned i = 0; i < words; i++)
		sum += (uint32_t)reply[i] + (reply[i] >> 32);
	uint16_t checksum = (uint16_t)~checksum_fold(sum);
	return checksum ? checksum : 0xFFFF; // RFC 768: zero would say that there is none
}

static void swap_macs(uint8_t *frame)
{
	uint64_t destination = load64(frame), source = load64(frame + 6);
	uint64_t first = (source & 0xFFFFFFFFFFFF) | destination << 48;
	uint32_t last = (uint32_t)(destination >> 16);
	memcpy(frame, &first, sizeof(first));
	memcpy(frame + 8, &last, sizeof(last));
}

static inline __attribute__((always_inline)) void answer_bare(
	struct pass *pass, unsigned at, unsigned family, const struct reply_template *template)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	const struct headers *h = &pass->burst.headers[at];
	const size_t address_length = datagram_address_length(family);
	const unsigned udp_length = HEADERS_UDP_LENGTH + template->length;
	const unsigned ip_length =
		udp_length + (family == NET_IPV4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	uint8_t *frame = pass_frame(pass, at);
	if (!datagram_checksum_right(frame, h)) {
		pass_drop(pass, at, DROP_bad_checksum);
		return;
	}
	worker->stats.stage[STAGE_guard].packets++;
	if (!guard_reply(worker->guard, h->source, family, ip_length, pass->tick)) {
		pass_drop(pass, at, DROP_reply_budget);
		return;
	}
	unsigned length = h->payload_offset + template->length;
	if (length > mbuf->data_len + (unsigned)rte_pktmbuf_tailroom(mbuf)) {
		pass_drop(pass, at, DROP_no_mbuf);
		return;
	}
	uint8_t client[16], own[16];
	memcpy(client, h->source, address_length);
	memcpy(own, h->destination, address_length);
	const struct datagram out = {
		.source = own,
		.destination = client,
		.source_port = h->destination_port,
		.destination_port = h->source_port,
		.family = (uint8_t)family,
		.ttl = DATAGRAM_TTL,
		.identification = relay_identification(worker->mappings),
	};
	uint8_t *payload = frame + h->payload_offset;
	uint64_t reply[START_WORDS];
	reply_start(reply, payload, h, template, false);
	datagram_cut(mbuf, 0, length);
	memcpy(payload, reply, template->length);
	datagram_write_udp(frame + h->l4_offset, &out, udp_length,
		checksum_of(reply, (template->length + 7) / 8, &out, udp_length));
	datagram_write_ip(frame + h->l3_offset, &out, IPPROTO_UDP, ip_length);
	swap_macs(frame);
	worker->stats.event[EVENT_binding_replies]++;
	pass_send(pass, mbuf, pass->burst.port);
}

// Not in line: it would take registers from IPv4's in the same loop.
static __attribute__((noinline)) void answer_bare_ipv6(struct pass *pass, unsigned at)
{
	answer_bare(pass, at, NET_IPV6, &template_ipv6);
}

// ---- all others ----

// A question of another length is none.
static bool find_question(const struct stun_message *m, uint16_t type, struct stun_attribute *out)
{
	return stun_find(m, type, out) && out->length == ADDRESS_PROOF_SIZE;
}

static void add_proofs(struct stun_builder *b, const struct worker *worker,
	const struct stun_message *request, const struct net_address *source)
{
	struct stun_attribute a;
	uint8_t challenge[ADDRESS_PROOF_SIZE], key[ADDRESS_PROOF_SIZE], proof[ADDRESS_PROOF_SIZE];
	if (find_question(request, STUN_PROOF_SECRET, &a)) {
		address_proof_challenge(a.value, challenge);
		address_proof_key(worker->native->proof_key, challenge, key);
		stun_add(b, STUN_PROOF_SECRET, key, sizeof(key));
	}
	if (find_question(request, STUN_PROOF_CHALLENGE, &a)) {
		address_proof_key(worker->native->proof_key, a.value, key);
		address_proof_make(key, source, proof);
		stun_add(b, STUN_PROOF_CHALLENGE, proof, sizeof(proof));
	}
	sodium_memzero(key, sizeof(key));
}

// RFC 5780's attributes, the most useful one first. room: bytes the reply may still grow by.
static void add_behaviour(struct stun_builder *b, struct pass *pass, unsigned at, bool classic,
	const struct net_endpoint *const addresses[static 3], int room)
{
	static const uint16_t types[2][3] = {
		{STUN_OTHER_ADDRESS, STUN_RESPONSE_ORIGIN, STUN_MAPPED_ADDRESS},
		{STUN_CHANGED_ADDRESS, STUN_SOURCE_ADDRESS},
	};
	const struct headers *h = &pass->burst.headers[at];
	int length = h->family == NET_IPV4 ? 12 : 24;
	unsigned count = classic ? 2 : 3;
	while (count > 0) {
		int over = (int)count * length - room;
		if (over <= 0 || (count > 1 && guard_excess(pass->burst.worker->guard, h->source,
						       h->family, (unsigned)over, pass->tick)))
			break;
		count--;
	}
	for (unsigned i = 0; i < count; i++)
		stun_add_address(b, types[classic][i], addresses[i]);
}

// most: STUN bytes of the largest reply under the bound. Returns the reply's length, 0 when the
// budget is spent.
static size_t reply_build(struct pass *pass, unsigned at, const struct binding_request *r,
	const struct net_endpoint *source, const struct net_endpoint *origin,
	const struct net_endpoint *other, unsigned most, uint8_t out[static REPLY_MAX])
{
	unsigned fingerprint = r->message.has_fingerprint ? STUN_FINGERPRINT_LENGTH : 0;
	bool classic = r->message.classic;
	struct stun_builder b;
	if (r->error) {
		b = stun_begin(
			out, REPLY_MAX, STUN_BINDING, STUN_ERROR, stun_transaction(&r->message));
		// The cookie, or what a classic client has there.
		memcpy(out + 4, r->message.data + 4, 4);
		stun_add_error(&b, r->error, NULL);
		uint8_t types[2 * BINDING_UNKNOWN_MAX];
		for (size_t i = 0; i < r->unknown_count; i++) {
			types[2 * i] = (uint8_t)(r->unknown[i] >> 8);
			types[2 * i + 1] = (uint8_t)r->unknown[i];
		}
		// RFC 3489 11.2.10: one of an odd number stands there twice, since nothing is
		// padded.
		size_t count = r->unknown_count;
		if (classic && count % 2) {
			memcpy(types + 2 * count, types + 2 * count - 2, 2);
			count++;
		}
		if (count)
			stun_add(&b, STUN_UNKNOWN_ATTRIBUTES, types, 2 * count);
	} else {
		const struct headers *h = &pass->burst.headers[at];
		const struct reply_template *template =
			h->family == NET_IPV4 ? &template_ipv4 : &template_ipv6;
		uint64_t start[START_WORDS];
		reply_start(start, r->message.data, h, template, classic);
		memcpy(out, start, template->length);
		b = (struct stun_builder){
			.data = out, .capacity = REPLY_MAX, .length = template->length};
		add_proofs(&b, pass->burst.worker, &r->message, &source->address);
		if (r->behaviour)
			add_behaviour(&b, pass, at, classic,
				(const struct net_endpoint *[]){other, origin, source},
				(int)most - (int)(b.length + fingerprint));
	}
	if (fingerprint)
		stun_add_fingerprint(&b);
	return stun_finish(&b);
}

// 1.4 times the request's IP bytes, less the reply's headers.
static unsigned reply_most(const struct headers *h)
{
	unsigned headers = (unsigned)(h->l4_offset - h->l3_offset) + HEADERS_UDP_LENGTH;
	unsigned most = (headers + h->payload_length) * 7 / 5;
	return most > headers ? most - headers : 0;
}

// Where a reply to a request for another port comes from. behaviour: as in struct binding_request.
static uint16_t other_port(const struct node_addresses *addresses, uint16_t port, bool behaviour)
{
	uint16_t other =
		behaviour ? addresses->alternate_port
			  : (uint16_t)stun_ports_last(addresses->port, addresses->stun_ports);
	return port == other ? addresses->port : other;
}

static void answer(struct pass *pass, unsigned at, const struct binding_request *r)
{
	struct worker *worker = pass->burst.worker;
	const struct node_addresses *addresses = worker->addresses;
	const struct headers *h = &pass->burst.headers[at];
	unsigned own = pass->own[at];
	struct net_endpoint source = {.port = h->source_port};
	source.address =
		h->family == NET_IPV4 ? net_address_v4(h->source) : net_address_v6(h->source);
	struct net_endpoint origin = {addresses->listen[own], h->destination_port, 0};
	struct net_endpoint other = origin;
	if (r->behaviour)
		other.address = addresses->listen[own_address_other(addresses, own)];
	other.port = other_port(addresses, h->destination_port, r->behaviour);
	if (r->error == 0 && r->change & BINDING_CHANGE_IP)
		origin.address = other.address;
	if (r->error == 0 && r->change & BINDING_CHANGE_PORT)
		origin.port = other.port;
	struct net_endpoint origin_told = origin;
	own_address_tell(addresses, &origin_told.address);
	own_address_tell(addresses, &other.address);
	uint8_t reply[REPLY_MAX];
	size_t length =
		reply_build(pass, at, r, &source, &origin_told, &other, reply_most(h), reply);
	unsigned headers = (unsigned)(h->l4_offset - h->l3_offset) + HEADERS_UDP_LENGTH;
	worker->stats.stage[STAGE_guard].packets++;
	if (!guard_reply(
		    worker->guard, h->source, h->family, headers + (unsigned)length, pass->tick)) {
		pass_drop(pass, at, DROP_reply_budget);
		return;
	}
	struct datagram out = {
		.source = origin.address.bytes,
		.destination = source.address.bytes,
		.source_port = origin.port,
		.destination_port = r->response_port ? r->response_port : source.port,
		.family = h->family,
		.ttl = DATAGRAM_TTL,
		.identification = relay_identification(worker->mappings),
	};
	if (answer_send(pass, at, &out, reply, (unsigned)length))
		worker->stats.event[r->error ? EVENT_binding_errors : EVENT_binding_replies]++;
}

// Drops all requests but those of the relay's own probes.
static __attribute__((noinline)) void drop_strangers(struct pass *pass)
{
	unsigned kept = 0;
	for (unsigned i = 0; i < pass->binding.count; i++) {
		const unsigned at = pass->binding.at[i];
		const struct headers *h = &pass->burst.headers[at];
		if (own_address_find(pass->burst.worker->addresses, h->family, h->source) !=
			OWN_ADDRESS_NONE)
			pass->binding.at[kept++] = (uint8_t)at;
		else
			pass_drop(pass, at, DROP_stun_off);
	}
	pass->binding.count = kept;
}

void stage_binding_reply(struct pass *pass)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	if (way_is_front(server_way(pass->way)) ? addresses->no_stun_by_front
						: addresses->no_stun_by_udp)
		drop_strangers(pass);
	for (unsigned i = 0; i < pass->binding.count; i++) {
		const struct headers *h = &pass->burst.headers[pass->binding.at[i]];
		guard_prefetch(pass->burst.worker->guard, h->source, h->family);
	}
	for (unsigned i = 0; i < pass->binding.count; i++) {
		unsigned at = pass->binding.at[i];
		const struct headers *h = &pass->burst.headers[at];
		const uint8_t *frame = pass_frame(pass, at);
		if (is_bare(pass, at)) {
			if (__builtin_expect(h->family == NET_IPV4, 1))
				answer_bare(pass, at, NET_IPV4, &template_ipv4);
			else
				answer_bare_ipv6(pass, at);
			continue;
		}
		struct binding_request request = {0};
		if (stun_parse_classic(
			    frame + h->payload_offset, h->payload_length, &request.message) < 0) {
			pass_drop(pass, at, DROP_stun_malformed);
			continue;
		}
		if (!datagram_checksum_right(frame, h)) {
			pass_drop(pass, at, DROP_bad_checksum);
			continue;
		}
		binding_request_read(pass->burst.worker, pass->own[at], &request);
		answer(pass, at, &request);
	}
}
