// SPDX-License-Identifier: BSD-3-Clause
// Takes each call through its phases (private.h), with one request under way for each end.
#include "perf/relayload/private.h"

#include <sodium.h>
#include <stdio.h>

enum {
	WINDOW = 256, // busy calls
	RETRY_MS = 500,
	TRIES = 12,
	STREAM_TRIES = 79, // 39.5 s, without a repeat (RFC 8489 6.2.2)
	BINDING_TRIES = 4, // a server need not answer Binding requests
	REPEATS = 6,
	SETUP_BURST_MS = 50,
	DELETIONS_PER_SETUP = 8,
	USER_SIZE = ENGINE_USER_MAX + 56,
};

// ---- requests ----

// Writes an end's user name. With a secret each has its own, because servers have quotas for users.
static const char *name_user(const struct engine *engine, unsigned end, char name[static USER_SIZE])
{
	const struct engine_plan *plan = engine->plan;
	if (!plan->secret)
		return plan->user;
	char tenant[16] = "";
	if (plan->tenants)
		snprintf(tenant, sizeof(tenant), "@t%u", end / 2 % plan->tenants);
	snprintf(name, USER_SIZE, "%ld:%s-%u%s", plan->expiry, plan->user,
		end * plan->engines + engine->index, tenant);
	return name;
}

static enum turn_step step_of(const struct call *call)
{
	switch (call->phase) {
	case PHASE_LOCATE:
		return TURN_STEP_ALLOCATE;
	case PHASE_REFRESH:
		return TURN_STEP_REFRESH;
	case PHASE_DELETE:
		return TURN_STEP_DELETE;
	default:
		return TURN_STEP_BIND;
	}
}

static size_t write_request(
	const struct engine *engine, unsigned end, uint8_t to[static DATAGRAM_MAX])
{
	const struct call *call = &engine->calls[end / 2];
	const struct end *its = &engine->ends[end];
	if (!end_is_client(engine, end)) {
		struct stun_builder b =
			stun_begin(to, DATAGRAM_MAX, STUN_BINDING, STUN_REQUEST, its->transaction);
		return stun_finish(&b);
	}
	struct turn_request request = {.step = step_of(call),
		.transaction = its->transaction,
		.peer = &call->address[1 - end % 2],
		.channel = call->kind.firefox[end % 2] ? 0 : CALL_CHANNEL,
		.fingerprint = call->kind.firefox[end % 2]};
	if (end_is_ipv6(engine, end))
		request.family = engine->plan->server[0].port ? STUN_FAMILY_IPV4 : STUN_FAMILY_IPV6;
	char name[USER_SIZE];
	struct turn_credentials credentials = its->credentials;
	credentials.user = name_user(engine, end, name);
	return turn_request_write(to, DATAGRAM_MAX, &request, &credentials);
}

// Sends the packet whose answer or arrival an end waits for.
static void transmit(struct engine *engine, unsigned end)
{
	uint8_t datagram[DATAGRAM_MAX];
	if (engine->calls[end / 2].phase == PHASE_PROBE)
		media_send_probe(engine, end ^ 1);
	else
		end_write(engine, end, end_server(engine, end), datagram,
			write_request(engine, end, datagram));
}

static void ask(struct engine *engine, unsigned end)
{
	randombytes_buf(engine->ends[end].transaction, STUN_TRANSACTION_LENGTH);
	engine->ends[end].waiting = true;
	transmit(engine, end);
}

// Keeps the first failure. From then on no call begins, and those that are being set up end.
static void note_failure(struct engine *engine, unsigned end, unsigned kind, unsigned code)
{
	const struct call *call = &engine->calls[end / 2];
	const char *request = call->phase == PHASE_LOCATE ? "Allocate" : "Refresh";
	if (step_of(call) == TURN_STEP_BIND)
		request = call->kind.firefox[end % 2] ? "CreatePermission" : "ChannelBind";
	if (!engine->trial.failure.kind)
		engine->trial.failure = (struct engine_failure){
			kind, request, code, end_is_ipv6(engine, end), end_transport(engine, end)};
}

// ---- ports ----

static void close_end(struct engine *engine, unsigned end)
{
	if (end_transport(engine, end) != MIX_UDP) {
		load_streams_close(engine->streams, end); // that ends the allocation
	} else if (engine->ends[end].open) {
		engine->transport.close(engine->transport.context, end);
		engine->abandoned += engine->ends[end].allocated;
	}
	engine->ends[end] = (struct end){.repeats = engine->ends[end].repeats};
}

// Replaces an end's port by a connection from the same address. Returns 0 or -errno.
static int connect_end(struct engine *engine, unsigned end)
{
	const bool uses_tls = end_transport(engine, end) == MIX_TLS;
	struct net_endpoint server = *end_server(engine, end);
	if (uses_tls)
		server.port = engine->plan->tls_port;
	engine->transport.close(engine->transport.context, end);
	return load_streams_open(engine->streams, end,
		&engine->calls[end / 2].address[end % 2].address, &server, uses_tls);
}

static bool open_end(struct engine *engine, unsigned end)
{
	struct call *call = &engine->calls[end / 2];
	int error = engine->transport.open(
		engine->transport.context, end, end_is_ipv6(engine, end), &call->address[end % 2]);
	if (!error && end_transport(engine, end) != MIX_UDP)
		error = connect_end(engine, end);
	if (error)
		note_failure(engine, end, ENGINE_NO_PORT, (unsigned)-error);
	call->tag[end % 2] = randombytes_random();
	engine->ends[end].open = error == 0;
	return error == 0;
}

// ---- phases ----

static bool has_media(enum phase phase)
{
	return phase >= PHASE_LIVE && phase < PHASE_DRAIN;
}

static void count_phase(struct engine *engine, enum phase phase, int change)
{
	if (phase != PHASE_IDLE)
		engine->active += (unsigned)change;
	if (phase != PHASE_IDLE && phase != PHASE_LIVE)
		engine->busy += (unsigned)change;
	if (has_media(phase)) {
		engine->live += (unsigned)change;
		engine->plan->calls += (unsigned)change;
	}
}

static void enter_end(struct engine *engine, unsigned end, enum phase phase)
{
	const struct mix_call *kind = &engine->calls[end / 2].kind;
	engine->rates[end] =
		has_media(phase) ? (uint16_t)mix_rate(kind->firefox[end % 2], kind->video) : 0;
	engine->ends[end].repeats = 0;
	engine->ends[end].waiting = false;
	if (phase == PHASE_IDLE)
		close_end(engine, end);
	if (phase == PHASE_IDLE || phase == PHASE_LIVE || phase == PHASE_DRAIN)
		return;
	if (phase == PHASE_LOCATE ? open_end(engine, end)
				  : phase == PHASE_PROBE || engine->ends[end].allocated)
		ask(engine, end);
}

static void enter(struct engine *engine, unsigned number, enum phase phase, uint64_t now)
{
	struct call *call = &engine->calls[number];
	count_phase(engine, call->phase, -1);
	count_phase(engine, phase, 1);
	call->phase = (uint8_t)phase;
	call->tries = 0;
	uint64_t wait_ms = phase == PHASE_DRAIN ? engine->plan->late_ms : RETRY_MS;
	// 20 to 40 % of the lifetime. That is 240 s at most, and a permission lasts 300 s.
	if (phase == PHASE_LIVE)
		wait_ms = engine->lifetime * (200 + randombytes_uniform(200));
	call->due = now + wait_ms * ENGINE_MS;
	enter_end(engine, 2 * number, phase);
	enter_end(engine, 2 * number + 1, phase);
	if (phase == PHASE_IDLE) // after signalling_go_direct
		call->kind = call_kind(engine, number);
}

// Enters the next phase if neither end waits.
static void advance(struct engine *engine, unsigned number, uint64_t now)
{
	const enum phase phase = engine->calls[number].phase;
	if (engine->ends[2 * number].waiting || engine->ends[2 * number + 1].waiting)
		return;
	if (phase == PHASE_DELETE)
		enter(engine, number, PHASE_IDLE, now);
	else if (engine->trial.failure.kind || number >= engine->wanted)
		enter(engine, number, PHASE_DRAIN, now);
	else
		enter(engine, number, phase == PHASE_PERMIT_AGAIN ? PHASE_LIVE : phase + 1, now);
}

// Limits how many calls are busy, and how fast they become so. weight: 1 for a deletion.
static bool admit(struct engine *engine, unsigned weight, uint64_t now)
{
	const struct engine_plan *plan = engine->plan;
	if (engine->busy >= WINDOW || engine->setup_due > now + SETUP_BURST_MS * ENGINE_MS)
		return false;
	if (engine->setup_due < now)
		engine->setup_due = now;
	engine->setup_due +=
		ENGINE_SECOND * plan->engines * weight / DELETIONS_PER_SETUP / plan->setup_rate;
	return true;
}

static void retry(struct engine *engine, unsigned number, uint64_t now)
{
	struct call *call = &engine->calls[number];
	call->due = now + RETRY_MS * ENGINE_MS;
	call->tries++;
	for (unsigned end = 2 * number; end < 2 * number + 2; end++) {
		const bool binding = call->phase == PHASE_LOCATE && !end_is_client(engine, end);
		if (!engine->ends[end].waiting)
			continue;
		const bool by_stream =
			call->phase != PHASE_PROBE && end_transport(engine, end) != MIX_UDP;
		if (call->tries < (by_stream ? STREAM_TRIES : binding ? BINDING_TRIES : TRIES)) {
			if (!by_stream)
				transmit(engine, end);
			continue;
		}
		engine->ends[end].waiting = false;
		if (!binding && call->phase != PHASE_DELETE)
			note_failure(engine, end,
				call->phase == PHASE_PROBE ? ENGINE_NO_PATH : ENGINE_SILENT, 0);
	}
}

void signalling_check(struct engine *engine, unsigned number, uint64_t now)
{
	const struct call *call = &engine->calls[number];
	const bool wanted = number < engine->wanted, failed = engine->trial.failure.kind;
	if (call->phase == PHASE_IDLE) {
		if (wanted && !failed && admit(engine, DELETIONS_PER_SETUP, now))
			enter(engine, number, PHASE_LOCATE, now);
	} else if (call->phase == PHASE_LIVE) {
		if (!wanted && admit(engine, 1, now))
			enter(engine, number, PHASE_DELETE, now);
		else if (wanted && !failed && now >= call->due &&
			 admit(engine, DELETIONS_PER_SETUP, now))
			enter(engine, number, PHASE_REFRESH, now);
	} else if (call->phase == PHASE_DRAIN) {
		if (!call->in_flight || now >= call->due)
			enter(engine, number, PHASE_DELETE, now);
	} else if (!wanted && call->phase != PHASE_LOCATE && call->phase != PHASE_DELETE) {
		// An Allocate is waited for, because its deletion could overtake it.
		enter(engine, number, PHASE_DELETE, now);
	} else {
		if (now >= call->due)
			retry(engine, number, now);
		advance(engine, number, now);
	}
}

void signalling_hang_up(struct engine *engine, unsigned number, uint64_t now)
{
	enter(engine, number, PHASE_DRAIN, now);
}

void signalling_go_direct(struct engine *engine, unsigned number, uint64_t now)
{
	struct mix_call *kind = &engine->calls[number].kind;
	kind->paired = true;
	kind->by[0] = kind->by[1] = MIX_TLS;
	enter(engine, number, PHASE_LOCATE, now);
}

void signalling_take_loss(struct engine *engine, unsigned end, int error, uint64_t now)
{
	const enum phase phase = engine->calls[end / 2].phase;
	engine->ends[end].allocated = engine->ends[end].waiting = false;
	if (phase < PHASE_DRAIN)
		note_failure(engine, end, ENGINE_BROKEN, (unsigned)error);
	// An Allocate of the other end is waited for, because its deletion could overtake it.
	if (phase == PHASE_LOCATE || phase == PHASE_DELETE)
		advance(engine, end / 2, now);
	else
		enter(engine, end / 2, PHASE_DRAIN, now);
}

// ---- answers ----

static bool take_challenge(struct engine *engine, unsigned end, const struct stun_message *answer)
{
	struct turn_credentials *credentials = &engine->ends[end].credentials;
	const char *password = engine->plan->password, *secret = engine->plan->secret;
	char name[USER_SIZE], of_tenant[USER_SIZE], derived[29];
	credentials->user = name_user(engine, end, name);
	if (secret && engine->plan->tenants) {
		snprintf(of_tenant, sizeof(of_tenant), "%s-%u", secret,
			end / 2 % engine->plan->tenants);
		secret = of_tenant;
	}
	if (secret) {
		stun_rest_password(secret, name, strlen(name), derived);
		password = derived;
	}
	const bool taken = password && turn_request_take_challenge(
					       credentials, password, engine->realm, answer);
	credentials->user = NULL;
	return taken;
}

static void take_error(struct engine *engine, unsigned end, const struct stun_message *answer)
{
	struct end *its = &engine->ends[end];
	const enum phase phase = engine->calls[end / 2].phase;
	const unsigned code = turn_request_error(answer);
	const bool may_repeat = its->repeats++ < REPEATS;
	const bool challenge = code == 438 || (code == 401 && !its->credentials.nonce_length);
	if (phase == PHASE_LOCATE || code == 437)
		its->allocated = false;
	if (may_repeat && challenge && take_challenge(engine, end, answer)) {
		its->allocated = true;
		ask(engine, end);
	} else if (may_repeat && phase == PHASE_LOCATE && (code == 437 || code == 441)) {
		// The server still has an earlier allocation from this port (RFC 8656,
		// section 7.4).
		close_end(engine, end);
		if (open_end(engine, end))
			ask(engine, end);
	} else if (phase != PHASE_DELETE) {
		note_failure(engine, end, ENGINE_REFUSED, code);
	}
}

// Takes the address at which the other end is to reach this one.
static bool take_address(
	struct engine *engine, unsigned end, const struct stun_message *answer, uint16_t type)
{
	struct stun_attribute a;
	struct net_endpoint address;
	if (!stun_find(answer, type, &a) || stun_read_xor_address(answer, &a, &address))
		return false;
	engine->calls[end / 2].address[end % 2] = address;
	return true;
}

static void take_success(struct engine *engine, unsigned end, const struct stun_message *answer)
{
	const enum phase phase = engine->calls[end / 2].phase;
	struct stun_attribute a;
	uint32_t lifetime;
	engine->ends[end].allocated = phase != PHASE_DELETE;
	if (phase == PHASE_LOCATE && !take_address(engine, end, answer, STUN_XOR_RELAYED_ADDRESS))
		note_failure(engine, end, ENGINE_REFUSED, 0);
	if (stun_find(answer, STUN_LIFETIME, &a) && stun_read_u32(&a, &lifetime) == 0 &&
		lifetime > 0 && lifetime < engine->lifetime)
		engine->lifetime = lifetime;
}

void signalling_take_answer(
	struct engine *engine, unsigned end, const struct stun_message *answer, uint64_t now)
{
	struct end *its = &engine->ends[end];
	if (!its->waiting || engine->calls[end / 2].phase == PHASE_PROBE ||
		memcmp(stun_transaction(answer), its->transaction, STUN_TRANSACTION_LENGTH) != 0)
		return;
	its->waiting = false;
	engine->last_answer = now;
	if (!end_is_client(engine, end)) // without an answer, a peer keeps its local address
		take_address(engine, end, answer, STUN_XOR_MAPPED_ADDRESS);
	else if (answer->class == STUN_SUCCESS)
		take_success(engine, end, answer);
	else
		take_error(engine, end, answer);
	advance(engine, end / 2, now);
}

void signalling_take_probe(struct engine *engine, unsigned end, uint64_t now)
{
	if (engine->calls[end / 2].phase != PHASE_PROBE)
		return;
	engine->ends[end].waiting = false;
	advance(engine, end / 2, now);
}
