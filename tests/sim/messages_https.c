// SPDX-License-Identifier: BSD-3-Clause
// The host's HTTPS (mail/https.h), and the relays' forwarding. Requests and answers get lost.
#include "tests/sim/messages_sim.h"

#include "endpoint/mail/https.h"
#include "lib/wire/native.h"
#include "lib/wire/services_forward.h"

enum { ROUND_TRIP_MS = 20, REQUESTS_MAX = 2000 };

struct https {
	struct timer timer;
	const struct https_calls *calls;
	void *context;
	unsigned site;
	struct mail_request request;
};

// ---- the relays ----

static struct mailbox_answer serve(
	unsigned site, unsigned hops, const struct mail_request *request);

static struct mail_request inner_request(const uint8_t *plain, size_t size)
{
	struct services_head head;

	require(services_head_parse(plain, SERVICES_HEAD_SIZE, &head) == 0, "a head is malformed");
	struct mail_request request = {.method = head.method,
		.body = plain + SERVICES_HEAD_SIZE,
		.size = size - SERVICES_HEAD_SIZE};
	snprintf(request.path, sizeof(request.path), "%s", head.path);
	snprintf(request.header, sizeof(request.header), "Content-Range: %s", head.range);
	return request;
}

static struct mailbox_answer forward(unsigned hops, const struct mail_request *request)
{
	static uint8_t plains[SERVICES_HOPS_MAX][SERVICES_FORWARD_MAX],
		answers[SERVICES_HOPS_MAX][SERVICES_FORWARDED_MAX];
	const size_t size = request->size - SERVICES_FORWARD_SIZE;
	struct mail_request inner = {.method = "GET", .path = "/v1/node"};
	struct services_forward to;
	struct hpke_context context;
	uint8_t *out = answers[hops], *end = out;
	unsigned site = 0;

	require(services_forward_parse(request->body, SERVICES_FORWARD_SIZE, &to) == 0,
		"a forwarded request is malformed");
	while (site + 1 < RELAYS &&
		memcmp(sim.relays[site].key, to.relay, SERVICES_RELAY_ID_SIZE) != 0)
		site++;
	if (sim.current->run.lacks_trunks || sim.relays[site].is_gone)
		return (struct mailbox_answer){502, out,
			services_error_build(out, sizeof(answers[0]),
				&(struct services_error){.reason = NATIVE_REFUSED_RELAY_UNKNOWN})};
	const struct sealed_key *key = &sim.relays[site].sealing;
	require(sealed_request_open(&context, key, request->body + SERVICES_FORWARD_SIZE, size,
			plains[hops]) == 0,
		"a forwarded request does not open");
	if (size == SEALED_GREETING_SIZE)
		end = mempcpy(out, &key->certificate, sizeof(key->certificate));
	else
		inner = inner_request(plains[hops], size - SEALED_REQUEST_OVERHEAD);
	const struct mailbox_answer answer = serve(site, hops + 1, &inner);
	require(sealed_answer_seal(&context, answer.status, answer.body, answer.size, end) == 0,
		"an answer is too long to forward");
	return (struct mailbox_answer){
		200, out, (size_t)(end - out) + answer.size + SEALED_ANSWER_OVERHEAD};
}

static struct mailbox_answer serve(unsigned site, unsigned hops, const struct mail_request *request)
{
	static uint8_t node[SERVICES_NODE_SIZE], keys[RELAYS][MAIL_KEY_SIZE];
	const struct person *p = sim.current;

	if (strcmp(request->path, "/v1/forward") == 0)
		return forward(hops, request);
	if (strcmp(request->path, "/v1/node") == 0) {
		mailbox_node(site, node);
		return (struct mailbox_answer){200, node, sizeof(node)};
	}
	if (strcmp(request->path, "/v1/relays") == 0) {
		for (unsigned i = 0; i < RELAYS; i++)
			memcpy(keys[i], sim.relays[i].key, MAIL_KEY_SIZE);
		return (struct mailbox_answer){200, (const uint8_t *)keys, sizeof(keys)};
	}
	if (strncmp(request->path, "/v1/names", strlen("/v1/names")) == 0)
		return names_ask(request);
	struct person *owner = p->run.mailbox_owner;
	require(owner->number % RELAYS == site, "delivery: a request goes to the wrong relay");
	require(p->privacy != PRIVACY_HIDDEN || owner->number == p->number || hops == 2,
		"exposure: person %u is hidden, but uses no middle relay", p->number);
	return mailbox_ask(owner, request);
}

// ---- the client's end ----

static void on_connected(void *context)
{
	const struct https *https = context;
	uint8_t node[SERVICES_NODE_SIZE];

	mailbox_node(https->site, node);
	if (program_is_online(sim.current) && !sim.relays[https->site].is_gone)
		https->calls->ready(https->context, node, sim.relays[https->site].key);
	else
		https->calls->trouble(https->context, HTTPS_SILENT, "the relay is silent");
}

static void on_sent(void *context)
{
	const struct https *https = context;
	struct program *run = &sim.current->run;
	const bool is_lost = !sim.current->is_spared && one_in(30);
	struct mailbox_answer answer = {0};

	require(run->requests++ < REQUESTS_MAX, "bounds: a dialog does not end");
	if (program_is_online(sim.current) && (!is_lost || one_in(2)))
		answer = serve(https->site, 0, &https->request);
	if (!is_lost && answer.status != 0) {
		https->calls->answer(https->context,
			&(struct https_answer){answer.status, answer.body, answer.size, false});
		return;
	}
	run->has_lost_request = true;
	if (run->is_impatient)
		br_end(run->br, run->id);
	https->calls->trouble(https->context, HTTPS_BROKEN, "the relay has not answered");
}

struct https *https_open(struct uv_loop_s *loop, const struct endpoint_contact_relay *relay,
	const struct https_calls *calls, void *context)
{
	struct https *https = sim_allocate(sizeof(*https));

	*https = (struct https){.calls = calls, .context = context};
	for (size_t i = 0; i < relay->address_count; i++)
		https->site = site_reach(&relay->addresses[i].transport);
	timer_init(&https->timer, host_of(loop), https);
	https_reconnect(https);
	return https;
}

void https_reconnect(struct https *https)
{
	timer_start(&https->timer, on_connected, ROUND_TRIP_MS);
}

void https_send(struct https *https, const struct https_request *request)
{
	struct mail_request *copy = &https->request;

	*copy = (struct mail_request){
		.method = request->method, .body = request->body, .size = request->size};
	snprintf(copy->path, sizeof(copy->path), "%s", request->path);
	if (request->header != NULL)
		snprintf(copy->header, sizeof(copy->header), "%s", request->header);
	timer_start(&https->timer, on_sent, ROUND_TRIP_MS);
}

// Has nothing to pace or to cut, because no call is ever answered.
void https_yield(struct https *https, bool yields)
{
	(void)https, (void)yields;
}

void https_abort_request(struct https *https)
{
	(void)https;
}

void https_close(struct https *https)
{
	if (https != NULL)
		timer_close(&https->timer, free);
}
