// SPDX-License-Identifier: BSD-3-Clause
// See revoke.h. A channel may outlive its permission, so each is judged by itself.
#include "dataplane/stage/revoke.h"

#include "dataplane/stage/worker.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/own_addresses.h"
#include "lib/net/peer_lists.h"

enum { SCAN_MAX = 4096, JUDGED_MAX = 16 }; // slots of one call, so that packets do not wait

// Tells if a peer stays. Clears PEER_HOST in *ours if this machine's programs are closed now.
static bool stays(const struct peer_lists *lists, const uint8_t *bytes, bool ipv6, uint8_t *ours)
{
	struct net_address peer = ipv6 ? net_address_v6(bytes) : net_address_v4(bytes);
	const bool is_local = *ours != 0;
	if (is_local && !peer_lists_hold(lists, PEER_LIST_HOST, &peer))
		*ours &= PEER_OURS;
	const bool permitted = !peer_lists_deny(lists, &peer) &&
			       (is_local ? *ours != 0 : peer_lists_allow(lists, &peer));
	explicit_bzero(&peer, sizeof(peer));
	return permitted;
}

static void judge_session(
	const struct worker *worker, const struct peer_lists *lists, uint32_t index)
{
	struct session *s = &worker->mappings->sessions[index];
	const bool ipv6 = s->relay & SESSION_PEER_IPV6;
	uint8_t ours = s->relay / SESSION_PEER_OURS;
	bool kept = stays(lists, s->peer, ipv6, &ours);
	if (kept && s->relay & SESSION_PEER_HOST && !(ours & PEER_HOST)) {
		// Only a channel to another client of this relay goes on.
		const unsigned own =
			own_address_find(worker->addresses, ipv6 ? NET_IPV6 : NET_IPV4, s->peer);
		kept = relay_ports_contains(worker->relay_ports, own, s->peer_port);
		s->relay &= (uint8_t)~SESSION_PEER_HOST;
		ledger_clear_flags(&worker->mappings->ledger, LEDGER_CHANNELS, index, PEER_HOST);
	}
	if (!kept)
		session_end(worker->mappings, index);
}

static void judge_permission(struct mappings *m, const struct peer_lists *lists, uint32_t index)
{
	struct permission *p = &m->permissions[index];
	if (!stays(lists, p->peer, p->peer_family == NET_IPV6, &p->peer_ours))
		permission_end(m, index);
	else if (!(p->peer_ours & PEER_HOST))
		ledger_clear_flags(&m->ledger, LEDGER_PERMISSIONS, index, PEER_HOST);
}

bool revoke_some(struct worker *worker, const struct peer_lists *lists, uint32_t *position)
{
	struct mappings *m = worker->mappings;
	const uint32_t permissions = m->permission_pool.size;
	const uint32_t end = permissions + m->session_pool.size;
	for (unsigned seen = 0, judged = 0;
		*position < end && seen < SCAN_MAX && judged < JUDGED_MAX; seen++) {
		const uint32_t at = (*position)++;
		if (at < permissions && m->permission_pool.due[at] != 0) {
			judge_permission(m, lists, at);
			judged++;
		} else if (at >= permissions && m->session_pool.due[at - permissions] != 0) {
			judge_session(worker, lists, at - permissions);
			judged++;
		}
	}
	return *position == end;
}
