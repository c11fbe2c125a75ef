// SPDX-License-Identifier: BSD-3-Clause
// See probe.h. The exchange with the relay is that of any TURN client (RFC 8656); a request that
// finds no answer is asked again at a later tick.
#include "front/probe.h"

#include <sodium.h>

#include <stdio.h>
#include <string.h>

enum {
	AGAIN_US = 500000,     // until a request is repeated
	REFUSED_US = 1000000,  // after a refusal
	LIMITED_US = 10000000, // after a refusal by a limit
	RENEW_US = 240000000,  // permissions last 300 s
	REFRESH_US = 10000000,
	BEGIN_US = 3000000, // until an allocation that is missing counts as loss
	MISSING = 10,       // in a row, before allocations are looked after
	NUMBER_SIZE = 4,
	PAYLOAD = NUMBER_SIZE + sizeof(((struct probe *)0)->mark),
	PROTOCOL_UDP = 17,
	LIFETIME_S = 30, // the relay grants this only to its probe
};

const double probe_bounds[PROBE_BUCKETS] = {0.0005, 0.001, 0.005, 0.02, 0.05, 0.1, 0.5};

void probe_histogram_add(struct probe_histogram *histogram, uint64_t microseconds)
{
	const double seconds = (double)microseconds / 1e6;
	unsigned i = 0;
	while (i < PROBE_BUCKETS && seconds > probe_bounds[i])
		i++;
	histogram->buckets[i]++;
	histogram->seconds += seconds;
}

void probe_begin(struct probe *probe, enum net_family family, const char *user,
	const char *password, uint64_t now_us)
{
	sodium_memzero(probe->clients, sizeof(probe->clients));
	memset(probe->sent_us, 0, sizeof(probe->sent_us));
	memset(probe->recent, 0, sizeof(probe->recent));
	probe->family = family;
	if (user != probe->user) {
		snprintf(probe->user, sizeof(probe->user), "%s", user);
		snprintf(probe->password, sizeof(probe->password), "%s", password);
	}
	probe->wanted = true;
	probe->stuck = false;
	probe->begun_us = now_us;
	randombytes_buf(probe->mark, sizeof(probe->mark));
}

void probe_end(struct probe *probe)
{
	probe->wanted = false;
	for (unsigned i = 0; i < PROBE_CLIENTS; i++)
		probe->clients[i].asked = 0;
}

void probe_resume(struct probe *probe, uint64_t now_us)
{
	memset(probe->recent, 0, sizeof(probe->recent));
	memset(probe->sent_us, 0, sizeof(probe->sent_us));
	probe->wanted = true;
	probe->begun_us = now_us;
	for (unsigned i = 0; i < PROBE_CLIENTS; i++) {
		// Whether it still has an allocation is what a Refresh tells.
		struct probe_client *client = &probe->clients[i];
		client->asked = 0;
		client->refreshed_us = client->permitted_us = 0;
	}
}

bool probe_idle(const struct probe *probe)
{
	return !probe->wanted && !probe->clients[0].relayed.port && !probe->clients[1].relayed.port;
}

// ---- requests ----

static void ask(struct probe *probe, unsigned i, uint16_t method, uint64_t now_us)
{
	struct probe_client *client = &probe->clients[i];
	uint8_t bytes[640];
	randombytes_buf(client->transaction, sizeof(client->transaction));
	struct stun_builder b =
		stun_begin(bytes, sizeof(bytes), method, STUN_REQUEST, client->transaction);
	if (method == STUN_ALLOCATE)
		stun_add_u32(&b, STUN_REQUESTED_TRANSPORT, (uint32_t)PROTOCOL_UDP << 24);
	if (method == STUN_ALLOCATE && probe->family == NET_IPV6)
		stun_add_u32(&b, STUN_REQUESTED_ADDRESS_FAMILY, (uint32_t)STUN_FAMILY_IPV6 << 24);
	if (method == STUN_ALLOCATE || method == STUN_REFRESH)
		stun_add_u32(&b, STUN_LIFETIME, probe->wanted ? LIFETIME_S : 0);
	if (method == STUN_CREATE_PERMISSION)
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &probe->clients[!i].relayed);
	// A relay with auth = open sends no challenge, and knows its probe by this name.
	stun_add(&b, STUN_USERNAME, probe->user, strlen(probe->user));
	if (client->challenged) {
		stun_add(&b, STUN_REALM, client->realm, strlen(client->realm));
		stun_add(&b, STUN_NONCE, client->nonce, strlen(client->nonce));
		stun_add_integrity(&b, &client->key);
	}
	client->asked = method;
	client->asked_us = now_us;
	probe->send(probe->context, i, bytes, stun_finish(&b));
}

// What the client needs next; 0: nothing.
static uint16_t next_request(const struct probe *probe, unsigned i, uint64_t now_us)
{
	const struct probe_client *client = &probe->clients[i];
	if (!probe->wanted || !probe->user[0])
		return client->relayed.port ? STUN_REFRESH : 0;
	if (!client->relayed.port)
		return STUN_ALLOCATE;
	if (!client->refreshed_us || now_us - client->refreshed_us >= REFRESH_US)
		return STUN_REFRESH;
	if (probe->clients[!i].relayed.port &&
		(!client->permitted_us || now_us - client->permitted_us >= RENEW_US))
		return STUN_CREATE_PERMISSION;
	return 0;
}

static bool take_text(const struct stun_message *m, uint16_t type, char *out, size_t size)
{
	struct stun_attribute a;
	if (!stun_find(m, type, &a) || a.length >= size || memchr(a.value, 0, a.length))
		return false;
	memcpy(out, a.value, a.length);
	out[a.length] = 0;
	return true;
}

static void refused(struct probe *probe, struct probe_client *client, const struct stun_message *m,
	uint64_t now_us)
{
	struct stun_attribute a;
	unsigned code = 0;
	const uint16_t asked = client->asked;
	client->asked = 0;
	if (stun_find(m, STUN_ERROR_CODE, &a))
		stun_read_error(&a, &code);
	if ((code == 438 || (code == 401 && !client->challenged)) &&
		take_text(m, STUN_REALM, client->realm, sizeof(client->realm)) &&
		take_text(m, STUN_NONCE, client->nonce, sizeof(client->nonce)) &&
		stun_key_long_term(STUN_PASSWORD_MD5, probe->user, strlen(probe->user),
			client->realm, probe->password, strlen(probe->password),
			&client->key) == 0) {
		client->challenged = true;
		return;
	}
	client->limited = asked == STUN_ALLOCATE && (code == 486 || code == 508);
	client->wait_us = now_us + (client->limited ? LIMITED_US : REFUSED_US);
	if (asked == STUN_ALLOCATE && code == 437)
		probe->stuck = true;
	// The allocation has gone with the dataplane, or is not ours any more.
	if (code == 437 || code == 441 || !probe->wanted) {
		client->relayed = (struct net_endpoint){0};
		client->permitted_us = 0;
	}
	if (code == 401)
		client->challenged = false;
}

static void granted(struct probe *probe, unsigned i, const struct stun_message *m, uint64_t now_us)
{
	struct probe_client *client = &probe->clients[i];
	struct stun_attribute a;
	const uint16_t asked = client->asked;
	client->asked = 0;
	if (asked == STUN_CREATE_PERMISSION) {
		client->permitted_us = now_us;
		client->limited = false;
	} else {
		client->refreshed_us = now_us;
	}
	if (asked == STUN_ALLOCATE && stun_find(m, STUN_XOR_RELAYED_ADDRESS, &a)) {
		stun_read_xor_address(m, &a, &client->relayed);
		probe->clients[!i].permitted_us = 0; // that was for another address
	} else if (asked == STUN_REFRESH && !probe->wanted) {
		client->relayed = (struct net_endpoint){0};
	}
}

// ---- datagrams ----

static void count(struct probe *probe, bool lost)
{
	probe->recent[probe->slot].sent++;
	probe->recent[probe->slot].lost += lost;
	probe->histogram.lost += lost;
}

static bool sends_bindings(const struct probe *probe)
{
	return !probe->user[0] || probe->clients[0].limited || probe->clients[1].limited;
}

static void send_datagram(struct probe *probe, uint64_t now_us)
{
	uint8_t bytes[128], payload[PAYLOAD], transaction[STUN_TRANSACTION_LENGTH];
	uint64_t *sent_us = &probe->sent_us[probe->number % PROBE_PATIENCE];
	if (*sent_us) {
		count(probe, true);
		// Perhaps the dataplane was restarted: a Refresh tells.
		if (++probe->missing % MISSING == 0)
			probe->clients[0].refreshed_us = probe->clients[1].refreshed_us = 0;
	}
	memcpy(payload, &probe->number, NUMBER_SIZE);
	memcpy(payload + NUMBER_SIZE, probe->mark, sizeof(probe->mark));
	struct stun_builder b;
	if (!sends_bindings(probe)) {
		randombytes_buf(transaction, sizeof(transaction));
		b = stun_begin(bytes, sizeof(bytes), STUN_SEND, STUN_INDICATION, transaction);
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &probe->clients[1].relayed);
		stun_add(&b, STUN_DATA_ATTRIBUTE, payload, sizeof(payload));
	} else {
		static_assert(sizeof(payload) == sizeof(transaction), "the answer repeats it");
		b = stun_begin(bytes, sizeof(bytes), STUN_BINDING, STUN_REQUEST, payload);
	}
	*sent_us = now_us;
	probe->number++;
	probe->send(probe->context, 0, bytes, stun_finish(&b));
}

static void arrived(struct probe *probe, const uint8_t *payload, uint64_t now_us)
{
	uint32_t number;
	if (memcmp(payload + NUMBER_SIZE, probe->mark, sizeof(probe->mark)) != 0)
		return;
	memcpy(&number, payload, NUMBER_SIZE);
	uint64_t *sent_us = &probe->sent_us[number % PROBE_PATIENCE];
	if (probe->number - number - 1 >= PROBE_PATIENCE || !*sent_us)
		return; // too late, or a copy
	probe_histogram_add(&probe->histogram, now_us - *sent_us);
	count(probe, false);
	*sent_us = 0;
	probe->missing = 0;
	probe->has_heard = true;
}

void probe_take(
	struct probe *probe, unsigned i, const uint8_t *datagram, size_t length, uint64_t now_us)
{
	struct probe_client *client = &probe->clients[i];
	struct stun_message m;
	struct stun_attribute a;
	if (stun_parse(datagram, length, &m) != 0)
		return;
	if (i == 1 && m.class == STUN_INDICATION && m.method == STUN_DATA &&
		stun_find(&m, STUN_DATA_ATTRIBUTE, &a) && a.length == PAYLOAD)
		arrived(probe, a.value, now_us);
	if (m.class == STUN_SUCCESS && m.method == STUN_BINDING)
		arrived(probe, stun_transaction(&m), now_us);
	if (m.method != client->asked || !client->asked ||
		memcmp(stun_transaction(&m), client->transaction, sizeof(client->transaction)) != 0)
		return;
	if (m.class == STUN_ERROR)
		refused(probe, client, &m, now_us);
	else if (m.class == STUN_SUCCESS)
		granted(probe, i, &m, now_us);
}

void probe_tick(struct probe *probe, uint64_t now_us)
{
	const struct probe_client *one = &probe->clients[0], *other = &probe->clients[1];
	for (unsigned i = 0; i < PROBE_CLIENTS; i++) {
		struct probe_client *client = &probe->clients[i];
		const uint16_t method = next_request(probe, i, now_us);
		if (method && now_us >= client->wait_us &&
			(!client->asked || now_us - client->asked_us >= AGAIN_US))
			ask(probe, i, method, now_us);
	}
	if (!probe->wanted)
		return;
	if (++probe->slot_ticks == PROBE_SLOT_TICKS) {
		probe->slot_ticks = 0;
		probe->slot = (probe->slot + 1) % PROBE_SLOTS;
		memset(&probe->recent[probe->slot], 0, sizeof(probe->recent[0]));
	}
	if (sends_bindings(probe) || (one->relayed.port && other->relayed.port &&
					     one->permitted_us && other->permitted_us))
		send_datagram(probe, now_us);
	else if (now_us - probe->begun_us >= BEGIN_US)
		count(probe, true);
}

int probe_loss(const struct probe *probe)
{
	unsigned sent = 0, lost = 0;
	for (unsigned i = 0; i < PROBE_SLOTS; i++) {
		sent += probe->recent[i].sent;
		lost += probe->recent[i].lost;
	}
	return sent ? (int)(lost * 1000 / sent) : -1;
}

bool probe_round(struct probe *probe)
{
	const bool has_passed =
		probe->has_heard && (sends_bindings(probe) || probe->clients[0].refreshed_us != 0);
	probe->has_heard = false;
	probe->clients[0].refreshed_us = 0;
	return has_passed;
}
