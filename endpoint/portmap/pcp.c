// SPDX-License-Identifier: BSD-3-Clause
// See pcp.h.
#include "endpoint/portmap/pcp.h"

#include <sodium.h>

enum {
	RELEASE_TRIES = 3,
	// A mapping that the router has forgotten is made again within this time, or it is lost.
	FORGOTTEN_MS = 3 * PCP_RENEW_PAUSE_MS,
};

const char *pcp_result_text(unsigned result)
{
	static const char *const texts[] = {
		[PCP_SUCCESS] = "granted",
		[PCP_UNSUPP_VERSION] = "the router uses another protocol version",
		[PCP_NOT_AUTHORIZED] = "not authorized",
		[PCP_MALFORMED_REQUEST] = "the request was not understood",
		[PCP_UNSUPP_OPCODE] = "the router offers no port mapping",
		[PCP_UNSUPP_OPTION] = "an option is not supported",
		[PCP_MALFORMED_OPTION] = "an option was not understood",
		[PCP_NETWORK_FAILURE] = "the router has no network connection",
		[PCP_NO_RESOURCES] = "the router has no resources for another mapping",
		[PCP_UNSUPP_PROTOCOL] = "the router does not map UDP ports",
		[PCP_USER_EX_QUOTA] = "this host has too many mappings",
		[PCP_CANNOT_PROVIDE_EXTERNAL] = "no outside port is available",
		[PCP_ADDRESS_MISMATCH] = "there is another NAT between this host and the router",
		[PCP_EXCESSIVE_REMOTE_PEERS] = "too many peers in a filter",
	};
	return result < sizeof(texts) / sizeof(texts[0]) ? texts[result] : "refused";
}

// Uniform in [low, high].
static uint64_t between(struct pcp *pcp, uint64_t low, uint64_t high)
{
	uint32_t number;

	if (pcp->config.random != NULL)
		pcp->config.random(pcp->config.random_context, &number, sizeof(number));
	else
		randombytes_buf(&number, sizeof(number));
	return low + number % (high - low + 1);
}

static void tell(struct pcp *pcp, enum pcp_event_type type, unsigned result)
{
	const struct pcp_event event = {
		.type = type,
		.result = (enum pcp_result)result,
		.external = pcp->external,
	};
	pcp->output.event(pcp->output.context, &event);
}

// ---- asking ----

static void ask(struct pcp *pcp, uint32_t lifetime_s, uint64_t now)
{
	const struct net_address client = net_address_v4(pcp->config.own.address);
	static const struct net_endpoint any;
	struct pcp_map map = pcp->map;
	uint8_t message[PCP_MAP_SIZE];

	if (lifetime_s == 0)
		map.external = any;
	pcp_map_write(message, &client, lifetime_s, &map);
	pcp->counters[PCP_COUNTER_sent]++;
	pcp->tries++;
	pcp->sent_at = now;
	pcp->output.send(pcp->output.context, &pcp->config.router, message, sizeof(message));
}

// RFC 6887 8.1.1 behind a quick second one.
static void ask_anew(struct pcp *pcp, uint64_t now)
{
	ask(pcp, pcp->config.lifetime_s, now);
	if (pcp->tries == 1) {
		pcp->due = now + PCP_AGAIN_MS;
		return;
	}
	uint64_t wait = pcp->tries == 2 ? PCP_FIRST_MS : 2 * pcp->wait_ms;
	if (wait > PCP_LONGEST_MS)
		wait = PCP_LONGEST_MS;
	pcp->wait_ms = between(pcp, wait - wait / 10, wait + wait / 10);
	pcp->due = now + pcp->wait_ms;
}

// RFC 6887 11.2.1: between 1/2 and 5/8 of the life, then of what is left of it.
static void plan_renewal(struct pcp *pcp, uint64_t now)
{
	uint64_t left = pcp->ends_at - now;
	uint64_t wait = between(pcp, left / 2, left / 2 + left / 8);

	if (wait < PCP_RENEW_PAUSE_MS)
		wait = PCP_RENEW_PAUSE_MS;
	pcp->due = wait < left ? now + wait : pcp->ends_at;
}

static void begin_anew(struct pcp *pcp)
{
	pcp->state = PCP_ASKING;
	pcp->tries = 0;
}

void pcp_begin(struct pcp *pcp, const struct pcp_config *config, const struct pcp_output *output,
	uint64_t now)
{
	static const uint8_t any[4];

	*pcp = (struct pcp){.config = *config, .output = *output};
	if (pcp->config.router.port == 0)
		pcp->config.router.port = PCP_SERVER_PORT;
	if (pcp->config.lifetime_s == 0)
		pcp->config.lifetime_s = PCP_LIFETIME_S;
	for (unsigned i = 0; i < PCP_NONCE_SIZE; i++)
		pcp->map.nonce[i] =
			config->nonce != NULL ? config->nonce[i] : (uint8_t)between(pcp, 0, 255);
	pcp->config.nonce = NULL; // the caller's
	pcp->map.internal_port = config->own.port;
	pcp->map.external.address = net_address_v4(any);
	pcp->map.external.port = config->wanted_port != 0 ? config->wanted_port : config->own.port;
	begin_anew(pcp);
	ask_anew(pcp, now);
}

bool pcp_release(struct pcp *pcp, uint64_t now)
{
	bool holding = pcp->state == PCP_HOLDING;

	if (pcp->state == PCP_RELEASING)
		return false;
	// What was asked for and not answered may be there all the same.
	if (holding || pcp->state == PCP_ASKING) {
		pcp->tries = 0;
		ask(pcp, 0, now);
		pcp->due = now + PCP_AGAIN_MS;
	}
	pcp->state = holding ? PCP_RELEASING : PCP_IDLE;
	return !holding;
}

// ---- answers ----

// True: mappings that were made before this answer are gone.
static bool note_epoch(struct pcp *pcp, const struct pcp_answer *answer, uint64_t now)
{
	bool forgotten = router_clock_note(&pcp->clock, answer->epoch_s, now);

	pcp->counters[PCP_COUNTER_forgotten] += forgotten;
	return forgotten;
}

void pcp_doubt(struct pcp *pcp, uint64_t now)
{
	if (pcp->state == PCP_IDLE || pcp->state == PCP_RELEASING)
		return;
	if (pcp->state != PCP_HOLDING)
		begin_anew(pcp); // it may be another router now
	else if (pcp->ends_at > now + FORGOTTEN_MS)
		pcp->ends_at = now + FORGOTTEN_MS;
	// At once, but whoever goes on to raise doubts has us not ask without end.
	pcp->due = pcp->sent_at + PCP_RENEW_PAUSE_MS;
}

static void refused(struct pcp *pcp, const struct pcp_answer *answer, uint64_t now)
{
	uint64_t wait_s = answer->lifetime_s;

	if (wait_s < PCP_ERROR_MIN_S)
		wait_s = PCP_ERROR_MIN_S;
	if (wait_s > PCP_ERROR_MAX_S)
		wait_s = PCP_ERROR_MAX_S;
	pcp->state = answer->result == PCP_UNSUPP_VERSION ? PCP_IDLE : PCP_RESTING;
	pcp->due = now + wait_s * 1000;
	tell(pcp, PCP_REFUSED, answer->result);
}

static void granted(struct pcp *pcp, const struct pcp_answer *answer, uint64_t now)
{
	const struct net_endpoint *external = &answer->map.external;
	uint64_t lifetime_s = answer->lifetime_s;
	bool news = pcp->state != PCP_HOLDING || pcp->external.port != external->port ||
		    memcmp(pcp->external.address, external->address.bytes, 4) != 0;

	if (lifetime_s > PCP_LIFETIME_MAX_S)
		lifetime_s = PCP_LIFETIME_MAX_S;
	pcp->state = PCP_HOLDING;
	pcp->map.external = *external; // to be given the same again
	pcp->external = (struct endpoint_transport){.family = 4, .port = external->port};
	memcpy(pcp->external.address, external->address.bytes, 4);
	pcp->ends_at = now + lifetime_s * 1000;
	pcp->tries = 0;
	plan_renewal(pcp, now);
	if (news)
		tell(pcp, PCP_MAPPED, PCP_SUCCESS);
}

static void map_answered(struct pcp *pcp, struct pcp_answer *answer, uint64_t now)
{
	static const uint8_t nowhere[4];
	const struct net_endpoint *external = &answer->map.external;

	pcp->counters[PCP_COUNTER_answers]++;
	pcp->silent = false;
	(void)note_epoch(pcp, answer, now); // what it answers is younger than any loss
	if (pcp->state == PCP_RELEASING) {
		pcp->state = PCP_IDLE;
		tell(pcp, PCP_RELEASED, answer->result);
		return;
	}
	if (answer->result == PCP_SUCCESS &&
		(answer->lifetime_s == 0 || external->port == 0 ||
			external->address.family != NET_IPV4 ||
			memcmp(external->address.bytes, nowhere, sizeof(nowhere)) == 0))
		answer->result = PCP_CANNOT_PROVIDE_EXTERNAL;
	if (answer->result == PCP_SUCCESS) {
		granted(pcp, answer, now);
	} else if (answer->result == PCP_CANNOT_PROVIDE_EXTERNAL && pcp->map.external.port != 0) {
		memset(&pcp->map.external.address.bytes, 0, 4);
		pcp->map.external.port = 0; // then any
		ask(pcp, pcp->config.lifetime_s, now);
	} else {
		refused(pcp, answer, now);
	}
}

void pcp_receive(struct pcp *pcp, const struct endpoint_transport *source, const void *data,
	size_t size, uint64_t now)
{
	struct pcp_answer answer;
	bool from_router = source->family == 4 && source->port == pcp->config.router.port &&
			   memcmp(source->address, pcp->config.router.address, 4) == 0;

	if (pcp->state == PCP_IDLE)
		return;
	if (pcp_answer_read(data, size, &answer) != 0) {
		pcp->counters[PCP_COUNTER_ignored_malformed]++;
	} else if (answer.opcode == PCP_MAP && answer.has_epoch) {
		if (answer.map.internal_port == pcp->map.internal_port &&
			sodium_memcmp(answer.map.nonce, pcp->map.nonce, PCP_NONCE_SIZE) == 0)
			map_answered(pcp, &answer, now);
		else
			pcp->counters[PCP_COUNTER_ignored_nonce]++;
	} else if (!from_router) {
		pcp->counters[PCP_COUNTER_ignored_source]++;
	} else if (answer.has_epoch) {
		if (note_epoch(pcp, &answer, now))
			pcp_doubt(pcp, now);
	} else if (pcp->state == PCP_ASKING) {
		refused(pcp, &answer, now);
	}
}

// ---- time ----

uint64_t pcp_deadline(const struct pcp *pcp)
{
	return pcp->state == PCP_IDLE ? ENDPOINT_NEVER : pcp->due;
}

static void due(struct pcp *pcp, uint64_t now)
{
	switch (pcp->state) {
	case PCP_RESTING:
		begin_anew(pcp);
		ask_anew(pcp, now);
		break;
	case PCP_ASKING: {
		bool news = pcp->tries == 2 && !pcp->silent;
		pcp->silent = pcp->silent || news;
		ask_anew(pcp, now);
		if (news)
			tell(pcp, PCP_SILENT, PCP_SUCCESS);
		break;
	}
	case PCP_HOLDING:
		if (now < pcp->ends_at) {
			ask(pcp, pcp->config.lifetime_s, now);
			plan_renewal(pcp, now);
			break;
		}
		begin_anew(pcp);
		ask_anew(pcp, now);
		tell(pcp, PCP_LOST, PCP_SUCCESS);
		break;
	case PCP_RELEASING:
		if (pcp->tries < RELEASE_TRIES) {
			ask(pcp, 0, now);
			pcp->due = now + PCP_AGAIN_MS;
			break;
		}
		pcp->state = PCP_IDLE;
		tell(pcp, PCP_RELEASED, PCP_SUCCESS);
		break;
	case PCP_IDLE:
		break;
	}
}

uint64_t pcp_tick(struct pcp *pcp, uint64_t now)
{
	if (pcp_deadline(pcp) <= now)
		due(pcp, now);
	return pcp_deadline(pcp);
}
