// SPDX-License-Identifier: BSD-3-Clause
// Finds the watches that a request concerns, and reports its result to them. See watch.h.
#include "controlplane/turn/rest_name.h"
#include "controlplane/turn/watch_refusal.h"
#include "dataplane/api/ways.h"

uint16_t watch_transport(const struct api_punt *punt)
{
	if (!way_is_front(punt->destination.reserved))
		return API_ALLOCATION_BY_UDP;
	return punt->is_plain_tcp ? API_ALLOCATION_BY_TCP : API_ALLOCATION_BY_TLS;
}

void watch_request_begin(struct turn_core *core)
{
	if (core->watches != nullptr)
		memcpy(core->counters_before, core->counters, sizeof(core->counters));
}

// ---- whose request it is ----

static bool has_rest_user(const struct turn_core *core, struct watch *watch,
	const struct rest_name *rest, unsigned tenant)
{
	const uint64_t tag = turn_tag(core, TURN_TAG_REST_USER, rest->user, rest->user_length);
	return watch_has_tag(core, watch, tag ^ tenant, tenant);
}

// Returns the number of the watch's tenant, else of the tenant in "NAME@TENANT", else 0.
static unsigned likely_tenant(
	const struct turn_core *core, const struct watch *watch, const struct rest_name *rest)
{
	const char *name = watch->name.tenant, *end = name + strlen(name);
	const char *at = memrchr(rest->user, '@', rest->user_length);

	if (name == end && at != nullptr) {
		name = at + 1;
		end = rest->user + rest->user_length;
	}
	const struct config_tenant *tenant =
		config_tenant_find(core->config, name, (size_t)(end - name));
	return tenant ? core->tenants.numbers[tenant - core->config->turn.tenants]
		      : API_TENANT_NONE;
}

// Tells if a request that has proven nothing bears the watched name.
static bool bears_name(const struct turn_core *core, struct watch *watch,
	const struct stun_message *message, uint64_t wall_s)
{
	struct stun_attribute a;
	struct rest_name rest;

	if (!stun_find(message, STUN_USERNAME, &a)) {
		uint8_t hash[STUN_USERHASH_LENGTH];
		if (!stun_find(message, STUN_USERHASH, &a) || a.length != sizeof(hash))
			return false;
		stun_userhash(
			watch->name.user, strlen(watch->name.user), core->config->turn.realm, hash);
		return watch->name.tenant[0] == 0 && memcmp(a.value, hash, sizeof(hash)) == 0;
	}
	if (watch_has_tag(core, watch, turn_tag(core, TURN_TAG_CREDENTIAL, a.value, a.length),
		    API_TENANT_NONE))
		return true;
	return rest_name_parse((const char *)a.value, a.length, wall_s, &rest) &&
	       (has_rest_user(core, watch, &rest, API_TENANT_NONE) ||
		       has_rest_user(core, watch, &rest, likely_tenant(core, watch, &rest)));
}

static bool concerns(const struct turn_core *core, struct watch *watch,
	const struct turn_request *request, const struct turn_call *call, uint64_t wall_s)
{
	if (call != nullptr && watch_has_tag(core, watch, call->context->credential_tag,
				       call->context->flags >> API_TENANT_SHIFT))
		return true;
	if (request->credential_tag != 0)
		return watch_has_tag(core, watch, request->credential_tag, request->tenant);
	return call != nullptr && bears_name(core, watch, call->message, wall_s);
}

// ---- its result ----

static const char *method_name(uint16_t method)
{
	switch (method) {
	case STUN_ALLOCATE:
		return "Allocate";
	case STUN_REFRESH:
		return "Refresh";
	case STUN_CREATE_PERMISSION:
		return "CreatePermission";
	default:
		return "ChannelBind";
	}
}

static bool is_granted(const struct turn_core *core)
{
	return watch_has_counted(core, TURN_COUNTER_allocate_ok) ||
	       watch_has_counted(core, TURN_COUNTER_refresh_ok) ||
	       watch_has_counted(core, TURN_COUNTER_create_permission_ok) ||
	       watch_has_counted(core, TURN_COUNTER_channel_bind_ok);
}

// Does not report a request that waits for the dataplane. Its result comes with the answer.
static void report(const struct turn_core *core, struct watch *watch,
	const struct turn_request *request, const struct turn_call *call, uint64_t now_ms,
	uint64_t wall_s)
{
	struct watch_event event = {.kind = WATCH_REQUEST,
		.at_ms = now_ms,
		.transport = request->flags & API_ALLOCATION_BY_MASK,
		.tenant = request->tenant,
		.method = method_name(request->method)};
	char cause[WATCH_CAUSE_SIZE];
	const bool granted = is_granted(core);
	const bool repeated = watch_has_counted(core, TURN_COUNTER_retransmissions);
	// A dual Allocate that waits may have counted the family that it does not get.
	const bool waits = turn_in_flight_duplicate(&core->in_flight, request);

	if (!granted && !repeated &&
		(waits || !watch_refusal_explain(core, request, call, wall_s, &event, cause)))
		return;
	struct watch_allocation *of = watch_follow(core, watch,
		call != nullptr ? call->context->allocation_id : request->allocation_id, now_ms);
	if (of != nullptr && granted && request->method == STUN_REFRESH)
		of->is_deleted = request->families == 3;
	// Any sender can put the name into a request, so these events have a limit of their own.
	if (!token_bucket_take_one(&watch->requests, now_ms, 1000000 / WATCH_REQUESTS_A_SECOND,
		    WATCH_REQUESTS_AT_ONCE)) {
		watch->skipped++;
	} else if (granted) {
		event.result = "granted";
		if (request->method == STUN_ALLOCATE || request->method == STUN_REFRESH)
			watch_report(watch, of, event, "%s: granted for %u s", event.method,
				request->lifetime_s);
		else
			watch_report(watch, of, event, "%s: granted", event.method);
	} else if (repeated) {
		event.result = "repeated";
		event.remedy = "if this continues, the relay's answers do not reach the client";
		watch_report(watch, of, event, "%s: repeated by the client", event.method);
	} else if (event.code != 0) {
		event.result = "refused";
		watch_report(watch, of, event, "%s: refused with %u, because %s", event.method,
			event.code, cause);
	} else {
		event.result = "ignored";
		watch_report(watch, of, event, "%s: not answered, because %s", event.method, cause);
	}
}

void watch_request_end(struct turn_core *core, const struct turn_request *request,
	const struct turn_call *call, uint64_t now_ms, uint64_t wall_s)
{
	for (struct watch *watch = core->watches; watch != nullptr; watch = watch->next)
		if (!request->given_up && concerns(core, watch, request, call, wall_s))
			report(core, watch, request, call, now_ms, wall_s);
}
