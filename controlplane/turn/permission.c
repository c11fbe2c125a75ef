// SPDX-License-Identifier: BSD-3-Clause
// CreatePermission and ChannelBind (RFC 8656 10.2, 12.2): peers are judged here, before
// anything towards them is installed.
#include "controlplane/turn/private.h"
#include "controlplane/turn/external_address.h"
#include "controlplane/turn/stun_reply.h"
#include "dataplane/api/peer.h"

#include <errno.h>
#include <sodium.h>

// The peer's family must be one the allocation relays from.
static bool family_matches(
	const struct api_allocation_context *context, const struct net_address *peer)
{
	unsigned slot = peer->family == NET_IPV4 ? 0 : 1;
	return context->relayed[slot].address.family == peer->family;
}

// What the dataplane has to know of an address of this machine.
static void mark(const struct turn_core *core, struct net_address *peer)
{
	if (peer_rules_reach_host(&core->peers, peer))
		peer->reserved[0] = API_PEER_HOST;
}

// Reads the request's next XOR-PEER-ADDRESS from *offset on. Returns 1, 0 at the end, or -EBADMSG.
static int next_peer(const struct turn_core *core, const struct turn_call *call, size_t *offset,
	struct net_endpoint *peer)
{
	struct stun_attribute attribute;
	while (stun_next(call->message, offset, &attribute)) {
		if (attribute.type != STUN_XOR_PEER_ADDRESS)
			continue;
		if (stun_read_xor_address(call->message, &attribute, peer) != 0)
			return -EBADMSG;
		external_take(core->config, &peer->address);
		return 1;
	}
	return 0;
}

// Judges and counts all peers of the request. 0 or an error code; all or none (10.2).
static unsigned judge_peers(
	const struct turn_core *core, const struct turn_call *call, unsigned *count)
{
	struct net_endpoint peer;
	bool mismatch = false, forbidden = false;
	size_t offset = 0;
	int found;
	for (*count = 0; (found = next_peer(core, call, &offset, &peer)) > 0; ++*count) {
		mismatch = mismatch || !family_matches(call->context, &peer.address);
		forbidden = forbidden || !peer_rules_permit_address(&core->peers, &peer.address);
	}
	if (found < 0 || *count == 0)
		return 400;
	if (mismatch)
		return 443;
	if (forbidden)
		return 403;
	return *count > API_PEERS_MAX ? 508 : 0;
}

// Writes an install for as many peers from *offset on as it holds. Returns its size.
static uint32_t write_install(const struct turn_core *core, const struct turn_call *call,
	size_t *offset, struct api_permissions_install *install)
{
	const unsigned lifetime_s = call->request.tenant == API_TENANT_PROBE
					    ? CONFIG_PERMISSION_LIFETIME
					    : core->config->turn.permission_lifetime;
	struct net_endpoint peer;
	*install = (struct api_permissions_install){.allocation_id = call->context->allocation_id,
		.lifetime_ms = lifetime_s * 1000,
		.worker = call->context->worker};
	while (install->count < API_PERMISSIONS_MAX && next_peer(core, call, offset, &peer) > 0) {
		mark(core, &peer.address);
		install->peers[install->count++] = peer.address;
	}
	return (uint32_t)(sizeof(*install) + install->count * sizeof(install->peers[0]));
}

// Many peers take several installs, so that the worker relays packets between them.
static void install_peers(struct turn_core *core, const struct turn_call *call, unsigned count)
{
	union {
		struct api_permissions_install install;
		uint8_t bytes[sizeof(struct api_permissions_install) +
			      API_PERMISSIONS_MAX * sizeof(struct net_address)];
	} payload;
	const unsigned more = (count - 1) / API_PERMISSIONS_MAX;
	size_t offset = 0;
	if (more > 0 && !turn_in_flight_reserve_parts(&core->in_flight, more)) {
		turn_count(core, TURN_COUNTER_in_flight_full);
		return;
	}
	uint32_t size = write_install(core, call, &offset, &payload.install);
	const bool waits = turn_install(
		core, &call->request, API_PERMISSIONS_INSTALL, &payload, size, call->now_ms);
	for (unsigned i = 0; waits && i < more; i++) {
		size = write_install(core, call, &offset, &payload.install);
		const uint32_t id = core->output.install(
			core->output.context, API_PERMISSIONS_INSTALL, &payload, size);
		turn_in_flight_add_part(&core->in_flight, id, &call->request);
	}
	sodium_memzero(&payload, sizeof(payload));
}

void turn_create_permission(struct turn_core *core, struct turn_call *call)
{
	unsigned count;
	if (!turn_owns_allocation(core, call))
		return;
	const unsigned code = judge_peers(core, call, &count);
	if (code == 508)
		turn_count(core, TURN_COUNTER_too_many_peers);
	if (code != 0)
		turn_reply_error(core, &call->request, code);
	else
		install_peers(core, call, count);
}

// CHANNEL-NUMBER: 16 bits and 16 reserved ones (18.1). 0 or an error code.
static unsigned read_channel(const struct turn_core *core, const struct turn_call *call,
	uint16_t *channel, struct net_endpoint *peer)
{
	struct stun_attribute number, address;
	uint32_t value;
	if (!stun_find(call->message, STUN_CHANNEL_NUMBER, &number) ||
		!stun_find(call->message, STUN_XOR_PEER_ADDRESS, &address) ||
		stun_read_u32(&number, &value) != 0 ||
		stun_read_xor_address(call->message, &address, peer) != 0)
		return 400;
	external_take(core->config, &peer->address);
	*channel = (uint16_t)(value >> 16);
	if (*channel < TURN_CHANNEL_FIRST || *channel > core->config->turn.channel_last)
		return 400;
	if (!family_matches(call->context, &peer->address))
		return 443;
	mark(core, &peer->address);
	return peer_rules_permit_endpoint(&core->peers, peer) ? 0 : 403;
}

// libre, the library of baresip, gives up its allocation at any error, and ICE asks for the peer's
// private addresses in most calls. So its request for a forbidden peer succeeds, but binds nothing.
static void refuse_channel(struct turn_core *core, const struct turn_call *call, unsigned code)
{
	static constexpr char libre[] = "libre v";
	struct stun_attribute software;
	if (code != 403 || !stun_find(call->message, STUN_SOFTWARE, &software) ||
		software.length < sizeof(libre) - 1 ||
		memcmp(software.value, libre, sizeof(libre) - 1) != 0) {
		turn_reply_error(core, &call->request, code);
		return;
	}
	turn_count(core, TURN_COUNTER_error_403);
	struct turn_reply reply;
	turn_reply_begin(&reply, &call->request, STUN_SUCCESS);
	turn_reply_send(core, &reply, &call->request);
}

void turn_channel_bind(struct turn_core *core, struct turn_call *call)
{
	if (!turn_owns_allocation(core, call))
		return;
	const uint32_t lifetime_ms = core->config->turn.channel_lifetime * 1000;
	struct api_channel_bind payload = {.allocation_id = call->context->allocation_id,
		.lifetime_ms = lifetime_ms,
		// RFC 8656 12.2 gives 300 s, but aioice and werift renew only after 500 s. They
		// rely on coturn, which keeps the permission for as long as the channel.
		.permission_lifetime_ms = lifetime_ms,
		.worker = call->context->worker};
	unsigned code = read_channel(core, call, &payload.channel, &payload.peer);
	if (code != 0)
		refuse_channel(core, call, code);
	else
		turn_install(core, &call->request, API_CHANNEL_BIND, &payload, sizeof(payload),
			call->now_ms);
	sodium_memzero(&payload, sizeof(payload));
}

static void done(
	struct turn_core *core, struct turn_request *request, int result, enum turn_counter counter)
{
	if (result == -ENOENT)
		turn_allocation_release(core, request->allocation_id);
	if (request->given_up)
		return;
	if (result != 0) {
		unsigned code = 500;
		if (result == -ENOSPC)
			turn_count(core, TURN_COUNTER_no_room_in_dataplane);
		if (result == -E2BIG)
			turn_count(core, TURN_COUNTER_too_many_peers);
		if (result == -ENOENT)
			code = 437;
		else if (result == -EADDRINUSE)
			code = 400; // bound to another peer, or the peer to another channel
		else if (result == -ENOSPC || result == -E2BIG || result == -EAGAIN ||
			 result == -ESHUTDOWN)
			code = 508;
		turn_reply_error(core, request, code);
		return;
	}
	turn_count(core, counter);
	struct turn_reply reply;
	turn_reply_begin(&reply, request, STUN_SUCCESS);
	turn_reply_send(core, &reply, request);
}

void turn_create_permission_done(struct turn_core *core, struct turn_request *request, int result)
{
	done(core, request, result, TURN_COUNTER_create_permission_ok);
}

void turn_channel_bind_done(struct turn_core *core, struct turn_request *request, int result)
{
	done(core, request, result, TURN_COUNTER_channel_bind_ok);
}
