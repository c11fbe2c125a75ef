// SPDX-License-Identifier: BSD-3-Clause
// Every limit that refuses a client. A new limit needs a counter in `relayctl stats`, a row here,
// and a row in docs/operators/metrics.md.
#include "controlplane/metrics/limits.h"

#include "controlplane/mesh/mesh.h"
#include "controlplane/onion/onion.h"
#include "controlplane/registration/registration.h"
#include "controlplane/tokens/tokens.h"
#include "controlplane/turn/turn.h"
#include "front/api/messages.h"
#include "services/api/messages.h"
#include "services/api/push_messages.h"

#define RELOAD    REMEDY_RELOAD
#define RESIZE    REMEDY_RESIZE
#define ADD_RELAY REMEDY_ADD_RELAY
#define RESTART   ", then restart relay-dataplane"
// With too little memory for its larger tables, the dataplane would not start again.
#define ENLARGE ", let \"relayctl config check\" confirm that the memory suffices" RESTART

// A limit that drops packets has the cause and the remedy of its drop reason.
#define TEXTS(name, cause, remedy)                                                                 \
	[[maybe_unused]] static const char name##_cause[] = cause;                                 \
	[[maybe_unused]] static const char name##_remedy[] = remedy;
STATS_DROPS(TEXTS)
#define DROP(name, effect) COUNTER_DROP(name), effect, name##_cause, name##_remedy

const struct limit limits_table[] = {
	{"turn_quota", COUNTER_TURN(over_quota), "allocations were refused",
		"their user had too many allocations",
		"give each client a user name of its own, or raise [turn] quota" RELOAD},
	{"turn_prefix_quota", COUNTER_TURN(over_prefix_quota), "allocations were refused",
		"their network had too many allocations", "raise [turn] prefix-quota" RELOAD},
	{"turn_total_quota", COUNTER_TURN(over_total_quota), "allocations were refused",
		"the relay had too many allocations", "raise [turn] total-quota" RELOAD},
	{"node_bandwidth", DROP(node_bandwidth, "packets were dropped")},
	{"turn_bandwidth", DROP(relay_bandwidth, "packets were dropped")},
	{"turn_allocation_bandwidth", DROP(allocation_bandwidth, "packets were dropped")},
	{"tenant_bandwidth", DROP(tenant_bandwidth, "packets were dropped")},
	{"tenant_quota", COUNTER_TURN(over_tenant_quota), "allocations were refused",
		"their tenant had too many allocations",
		"find the tenant with \"relayctl tenants\", raise its quota" RELOAD},
	{"tenant_search", COUNTER_TURN(tenant_search_rationed), "requests were dropped",
		"their user names named no tenant, and trying each tenant's secret took too much "
		"work",
		"have applications write user names as EXPIRY:USER@TENANT"},
	{"relay_ports_ipv4", COUNTER_TURN(no_port_ipv4), "allocations were refused",
		"no relayed port was free for IPv4", "widen [address] relay-ports" RELOAD},
	{"relay_ports_ipv6", COUNTER_TURN(no_port_ipv6), "allocations were refused",
		"no relayed port was free for IPv6", "widen [address] relay-ports" RELOAD},
	{"dataplane_tables", COUNTER_TURN(no_room_in_dataplane), "requests were refused",
		"the tables of relay-dataplane were full, or had no more room for allocations with "
		"over 64 peers",
		"raise [dataplane] mappings and allocations" ENLARGE},
	{"dataplane_files", COUNTER_TURN(no_descriptor), "allocations were refused",
		"relay-dataplane could open no more sockets",
		"raise its limit of open files (ulimit -Hn, LimitNOFILE)" RESTART},
	{"turn_peers", COUNTER_TURN(too_many_peers), "requests were refused",
		"an allocation would have had more than 1,024 permissions or channels",
		"have the client spread its peers over several allocations"},
	{"turn_pending", COUNTER_TURN(in_flight_full), "requests were dropped",
		"too many requests were waiting for relay-dataplane", ADD_RELAY},
	{"turn_token_checks", COUNTER_TURN(token_rationed), "requests were dropped",
		"too many tokens had to be checked", ADD_RELAY},
	{"guard_new_allocations", COUNTER_TURN(over_new_allocations), "allocations were refused",
		"too many were requested in one second", "raise [guard] new-allocations" RELOAD},
	{"guard_reply_bytes", DROP(reply_budget, "replies were dropped")},
	{"guard_punts", DROP(punt_budget, "requests were dropped")},
	{"guard_punts_total", DROP(punt_total, "requests were dropped")},
	{"controlplane_queue", DROP(punt_ring_full, "requests were dropped")},
	{"slow_path", COUNTER_HOST(rate), "packets were dropped",
		"too many packets arrived through the kernel",
		"configure clients to avoid IP fragments, and list each interface as a [dataplane] "
		"port" RESTART},
	{"slow_path_prefix", COUNTER_HOST(share), "packets were dropped",
		"one network sent too many packets through the kernel",
		"configure clients to avoid IP fragments, and list each interface as a [dataplane] "
		"port" RESTART},
	{"front_files", COUNTER_FRONT(no_descriptor), "attempts to accept a connection failed",
		"relay-front had too many open files",
		"raise its limit (ulimit -Hn, LimitNOFILE), then restart relay-front"},
	{"front_connections", COUNTER_FRONT(refused_full), "connections were refused or closed",
		"relay-front had too many connections", "raise [front] connections" RELOAD},
	{"front_prefix_connections", COUNTER_FRONT(refused_prefix), "connections were refused",
		"their network had too many connections",
		"raise [front] prefix-connections" RELOAD},
	{"front_handshakes", COUNTER_FRONT(handshakes_waited), "TLS handshakes had to wait",
		"too many handshakes began in one second",
		"if they come from many networks, raise [front] threads" RELOAD
		" and replace relay-front (systemctl reload relay-front)"},
	{"front_proxy_header", COUNTER_FRONT(proxy_malformed), "connections were refused",
		"a proxy sent no valid PROXY header",
		"enable the PROXY protocol in the proxy, or remove the proxy from [front] proxy "
		"and run \"relayctl reload\""},
	{"front_proxy", COUNTER_FRONT(proxy_unnamed), "connections were refused",
		"they sent a PROXY header from an address that may not send one",
		"if the proxy is yours, add its address to [front] proxy" RELOAD},
	{"front_family", COUNTER_FRONT(refused_family), "connections were refused",
		"the relay has no address of the client's address family",
		"remove that family from DNS, or add an address of it to [address] listen and "
		"restart relay-dataplane and relay-controlplane"},
	{"front_duplicates", COUNTER_FRONT(refused_duplicate), "connections were refused",
		"three other connections had the same address and port",
		"configure the proxy to send each client's real port"},
	{"registration_unasked", COUNTER_DROP(native_off),
		"packets of the native protocol (relaycall) were dropped",
		"the configuration does not enable it",
		"set [registration] enabled to yes if anybody may use it without a credential, or "
		"to no if this relay serves only TURN" RELOAD},
	{"registration_tables", COUNTER_REGISTRATION(refused_full),
		"registrations or calls were refused",
		"the table of leases or handles was full, here or at the callee's relay",
		"raise [registration] leases and handles" ENLARGE},
	{"registration_rate", COUNTER_REGISTRATION(refused_busy),
		"registrations or calls were refused",
		"too many requests arrived at once, here or at the called relay",
		"unless the token store has failed, raise [registration] new-leases" RELOAD},
	{"registration_devices", COUNTER_REGISTRATION(refused_devices),
		"registrations were refused", "their address already had 8 devices",
		"the user has to stop one device"},
	{"registration_sender_bytes", DROP(sender_budget, "packets were dropped")},
	{"registration_address_bytes", DROP(address_budget, "packets were dropped")},
	{"registration_rooms", COUNTER_REGISTRATION(refused_no_rooms), "rooms were refused",
		"the relay or one network had too many rooms",
		"add a relay, or raise [registration] rooms if it is below 4096" RELOAD},
	{"registration_seats", COUNTER_REGISTRATION(refused_seats), "members were refused",
		"their lease had too many seats in rooms", "raise [registration] seats" RELOAD},
	{"room_members", COUNTER_REGISTRATION(refused_room_full), "members were refused",
		"their room already had 32 members", "the users have to split the group"},
	{"room_bytes", DROP(room_budget, "packets were dropped")},
	{"tokens_spent", COUNTER_TOKENS(refused_full), "tokens were refused",
		"the store of spent tokens was full",
		"retire an old key with \"relayctl token rotate --retire KEY\", or raise [tokens] "
		"spent and restart relay-controlplane"},
	{"tokens_pending", COUNTER_TOKENS(refused_busy), "tokens were refused",
		"the token store was slow or failed",
		"check the disk under [node] state, or Ceph if [store] rados is set"},
	{"federation_trunks", COUNTER_MESH(trunks_full), "trunks were refused",
		"the relay or one network had too many trunks",
		"if their network has 16 trunks, list the refused relays as [federation] peer; "
		"otherwise raise [federation] trunks" RESIZE},
	{"federation_handshakes", COUNTER_MESH(slots_full),
		"handshakes of other relays were dropped", "too many handshakes arrived at once",
		"list the relays that you need as [federation] peer with their addresses" RELOAD},
	{"federation_calls", COUNTER_MESH(calls_above_rate), "messages about calls were dropped",
		"another relay sent too many of them",
		"if this continues, contact that relay's operator"},
	{"federation_reservations", COUNTER_MESH(reservations_full),
		"relays behind NATs were refused",
		"this relay already forwards for too many relays behind NATs, in all or from one "
		"network",
		"raise [federation] reservations; if 8 of them share an address or 32 a network, "
		"list the refused relays as [federation] peer instead" RELOAD},
	{"federation_trunk_bytes", DROP(trunk_budget, "packets were dropped")},
	{"federation_transit_bytes", DROP(transit_budget, "packets were dropped")},
	{"onion_circuits", COUNTER_ONION(refused_full), "circuits were refused",
		"the relay or one source had too many circuits", "raise [onion] circuits" RESIZE},
	{"onion_creations", COUNTER_ONION(refused_busy), "circuits were refused",
		"too many were requested in one second",
		"raise [onion] creations; if another relay requests over 20 a second, list it as "
		"[federation] peer" RELOAD},
	{"onion_cells", DROP(cell_budget, "cells were dropped")},
	{"onion_boxes", COUNTER_ONION(boxes_busy), "boxes were dropped",
		"too many boxes arrived in one second", "raise [onion] boxes" RELOAD},
	{"onion_boxes_waiting", COUNTER_ONION(boxes_full), "boxes were dropped",
		"too many boxes (onion messages) were being delayed, or kept for the replay check",
		"lower [onion] delay, or raise [onion] boxes" RELOAD},
	{"letters_queue", COUNTER_SERVICES(queue_full), "letters were refused or needed postage",
		"their recipient's mailbox, or their network's share of it, was full",
		"raise [letters] count and kib" RELOAD},
	{"services_source_mib", COUNTER_SERVICES(refused_source), "letters or files were refused",
		"the sender's network had used up its daily share of the store",
		"the share depends on the free space, so free some space, or raise [store] size, "
		"blobs "
		"and [services] source-mib" RELOAD},
	{"names_asks", COUNTER_SERVICES(names_limited), "lookups of names were refused",
		"their network had made too many lookups", "raise [names] asks" RELOAD},
	{"store_space", COUNTER_SERVICES(refused_disk), "requests were refused",
		"the store was full, slow or failed",
		"check its disk or Ceph; if the store is full, free some space, lower [store] "
		"reserve or raise [store] size or blobs" RELOAD},
	{"push_rate", COUNTER_WAKES(limited), "pushes were refused",
		"one device or network had too many pushes",
		"the clients have to request fewer pushes"},
	{"push_waiting", COUNTER_WAKES(full), "pushes were dropped or delayed",
		"too many pushes were waiting", ADD_RELAY},
	{"services_handover", COUNTER_FRONT(services_busy), "connections were refused",
		"relay-services did not accept them in time", ADD_RELAY},
	{"services_http", COUNTER_SERVICES(http_full), "connections or requests were refused",
		"relay-services or one client network reached its limit of HTTP connections or "
		"requests",
		ADD_RELAY},
	{"services_waiting", COUNTER_SERVICES(waiting_full), "requests were refused",
		"too many requests were waiting for a letter", ADD_RELAY},
	{"services_forwards", COUNTER_SERVICES(forwards_busy), "forwarded requests were refused",
		"one network or relay sent too many requests", ADD_RELAY},
};

const size_t limits_table_size = sizeof(limits_table) / sizeof(*limits_table);
static_assert(sizeof(limits_table) / sizeof(*limits_table) <= LIMITS_MAX, "raise LIMITS_MAX");

bool limits_table_applies(const struct limit *limit, const struct config *config)
{
	// The workers also count native_off if the operator wants that, and on a site's standby.
	return strcmp(limit->counter.text, COUNTER_DROP(native_off).text) != 0 ||
	       config->notes.native_unasked;
}
