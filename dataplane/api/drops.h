// SPDX-License-Identifier: BSD-3-Clause
// Every reason for which the dataplane drops a packet. A row has the counter's name, the cause and
// the remedy. `relayctl stats` prints them, scripts/metrics-page writes them into the manual, and
// warnings quote them: "..., because CAUSE: REMEDY".
#pragma once

// clang-format off
#define REMEDY_RELOAD ", then run \"relayctl reload\""
// The dataplane gets the size of some tables from the control plane, once.
#define REMEDY_RESIZE REMEDY_RELOAD " and restart relay-dataplane"
#define REMEDY_NOTHING "nothing to do"
#define REMEDY_STRAY REMEDY_NOTHING ", because scanners and broken senders cause this"
#define REMEDY_AFTER_CALLS REMEDY_NOTHING " for late packets of calls that have ended"
#define REMEDY_REPLAY REMEDY_NOTHING ", because networks duplicate and delay packets"
#define REMEDY_FORGED REMEDY_NOTHING ", because the packet was damaged or forged"
#define REMEDY_CLIENT_FAULT "if a user complains, report this to the makers of that user's client"
#define REMEDY_ADD_RELAY "if this continues and is not a flood, add a relay"
#define REMEDY_OVERLOAD "if \"relayctl top\" shows a busy worker, raise [dataplane] workers, " \
	"let \"relayctl config check\" confirm that cores and memory suffice, then restart relay-dataplane"

// Every packet that a worker does not forward, answer, punt or give to the kernel ends in exactly one of these.
#define STATS_DROPS(X) \
	X(truncated, "a packet was shorter than its headers, or than any message", REMEDY_STRAY) \
	X(bad_length, "the lengths in a packet's headers contradicted each other or its size", REMEDY_STRAY) \
	X(bad_checksum, "a packet's checksum was wrong, or was missing over IPv6", \
		"if this continues, check the NIC's error counters (\"ethtool -S\") and its cable") \
	X(fragment, "a worker saw an IP fragment, which it leaves to the kernel", REMEDY_NOTHING) \
	X(ip_options, "a worker saw IPv4 options or IPv6 extension headers, which it leaves to the kernel", REMEDY_NOTHING) \
	X(not_ours, "a worker saw a packet that was not UDP to an address and port of the relay", \
		REMEDY_NOTHING ", because other traffic shares the interface") \
	X(own_port, "a client sent to a port of the relay's own address that is no relayed port", \
		"if a media server on this machine is to get it, add the relay's address to [peers] allow" REMEDY_RELOAD) \
	X(no_kernel_path, "a packet had to go to the kernel, and no TAP or socket took it", \
		"if this continues, check that the port's TAP is up, and read the warnings of \"relayctl status\"") \
	X(stun_malformed, "a STUN message was malformed", REMEDY_STRAY) \
	X(stun_unexpected, "a STUN message was a keepalive, a response, or of a kind that its port does not serve", \
		REMEDY_NOTHING ", because clients send Binding indications as keepalives") \
	X(stun_off, "a Binding request arrived by a transport on which STUN is turned off", \
		"to answer them, set [turn] stun to yes, and udp for clients by UDP" REMEDY_RELOAD) \
	X(first_byte_unknown, "a datagram began with a byte of no protocol that its port serves", \
		"if a client binds channels above 0x4FFF, set [turn] channels to rfc5766" REMEDY_RELOAD) \
	X(channel_malformed, "the length in a ChannelData message did not fit its datagram", REMEDY_STRAY) \
	X(channel_out_of_range, "this reason is always 0, because such a channel number counts as an unknown first byte", \
		REMEDY_NOTHING) \
	X(no_allocation, "a packet came from a client without an allocation, or to a relayed port without one", \
		REMEDY_AFTER_CALLS "; if calls break, a NAT may have changed the client's address or port") \
	X(site_refused, "a packet that was forwarded within a site came from an unknown machine, or was malformed", \
		"if calls break, give all machines the same ports, shared addresses and [address] machine" REMEDY_RELOAD) \
	X(no_channel, "a client sent on a channel that it had not bound, or that had expired", \
		"if calls break, have the client repeat its ChannelBind in time") \
	X(no_permission, "the client had no permission for the peer, or it had expired", \
		"nothing to do while ICE tries candidates; if calls break, have the client repeat its CreatePermission in time") \
	X(allocation_expired, "a packet's allocation had just expired", \
		"if calls break, have the client send its Refresh in time") \
	X(generation_stale, "an allocation ended while one of its packets was inside the relay", REMEDY_NOTHING) \
	X(send_malformed, "a Send indication was malformed, or lacked its peer or its data", REMEDY_CLIENT_FAULT) \
	X(send_peer_family, "a Send indication named a peer of an address family that its allocation lacks", \
		"have the client request that family, or change [turn] default-family" REMEDY_RELOAD) \
	X(hop_limit, "a packet's TTL or hop limit ran out at the relay", \
		"if this continues, look for a routing loop or a sender with a low TTL") \
	X(too_big, "a packet did not fit the next link or a buffer, and could not be fragmented", \
		"have the application send smaller packets, or raise the interface's MTU") \
	X(icmp_unmatched, "an ICMP error concerned neither a relayed port nor the path MTU to a client", REMEDY_NOTHING) \
	X(icmp_errors_off, "an ICMP error about a peer arrived, and the relay does not pass those to clients", \
		"if clients need them, set [turn] icmp-errors to yes" REMEDY_RELOAD) \
	X(blocked, "a packet came from a blocked address", \
		"\"relayctl guard\" lists the rules, and \"relayctl guard allow PREFIX\" makes an exception") \
	X(reply_budget, "one network requested too many replies", \
		"unless this is a flood, raise [guard] reply-bytes" REMEDY_RELOAD) \
	X(punt_budget, "one network sent too many requests", \
		"unless this is a flood, raise [guard] punts and punts-with-allocation" REMEDY_RELOAD) \
	X(punt_total, "all networks together sent too many requests", \
		"unless this is a flood, raise [guard] punts-total" REMEDY_RELOAD) \
	X(punt_ring_full, "too many requests were waiting for relay-controlplane", REMEDY_ADD_RELAY) \
	X(handoff_ring_full, "the queue of packets for a worker was full", REMEDY_OVERLOAD) \
	X(handoff_share, "one flow took more than its share of a crowded queue between two workers", REMEDY_OVERLOAD) \
	X(kernel_ring_full, "a worker's queue of packets for the kernel was full", \
		"if this continues and is not a flood, move other traffic to an interface that is no port of the relay") \
	X(no_route, "the relay had no route to a packet's destination", \
		"add the route (\"ip route\"), and read the warnings of \"relayctl status\"") \
	X(blackhole, "the route to a packet's destination was of type blackhole, unreachable or prohibit", \
		"if that is not intended, delete the route (\"ip route\")") \
	X(neighbour_unresolved, "the next hop did not answer ARP or neighbour discovery in time, or too many packets waited for it", \
		"if this continues, check the gateway with \"ip neighbour\"") \
	X(link_down, "the interface for a packet was down or missing", \
		"find it with \"relayctl ports\" and \"ip link\", and bring it up") \
	X(transmit_full, "the send queue of a NIC or a socket was full", \
		"if this continues, compare \"relayctl top\" with the link's speed, and get a faster link or add a relay") \
	X(no_mbuf, "no packet buffer was free, or a packet outgrew its buffer", REMEDY_OVERLOAD) \
	X(not_owner, "a packet could not be handed to the worker that owns its relayed port", \
		REMEDY_NOTHING ", because the port had just changed its worker") \
	X(bad_relayed_source, "a packet's source was port 0, or an address such as multicast, loopback or the relay's own", \
		"nothing to do for forged packets; otherwise look for a NAT that rewrites sources to the relay's address") \
	X(native_off, "a packet of the native protocol (relaycall) reached a relay or an address that does not serve it", \
		"if anybody may use that protocol without a credential, set [registration] enabled to yes" REMEDY_RELOAD) \
	X(native_malformed, "a message of the native protocol was malformed", REMEDY_STRAY) \
	X(native_version, "native data had a protocol version that this relay does not speak", \
		"if this continues, upgrade the relay or the client") \
	X(native_type, "a native request was of a type that this relay does not serve", \
		"if clients need circuits, set [onion] circuits above 0" REMEDY_RESIZE) \
	X(native_hops, "native data had an invalid hop count, had too few hops left, or would have gone back", \
		"if this continues, look for missing trunks with \"relayctl mesh\"") \
	X(handle_unknown, "a packet belonged to a native call that had ended or never existed", REMEDY_AFTER_CALLS) \
	X(handle_source, "a packet of a native call came from another address or trunk than the call's", \
		REMEDY_NOTHING ", because a client that has moved proves its new address by itself") \
	X(handle_busy, "another thread was changing a packet's native call", REMEDY_NOTHING) \
	X(handle_not_joined, "a packet of a call between two relays came before the other relay had answered", REMEDY_NOTHING) \
	X(handle_proof, "a request to close or move a native call or a circuit had no valid proof", \
		REMEDY_NOTHING ", because the request was late or forged") \
	X(path_token, "a client answered the challenge for its new address too late, or with a wrong token", \
		REMEDY_NOTHING ", because the client gets a new challenge") \
	X(path_old, "a client answered an older challenge than the one that last moved its call", REMEDY_NOTHING) \
	X(address_unknown, "native data was sent to an address that is not registered here", \
		REMEDY_NOTHING ", because the recipient is offline or at another relay") \
	X(address_busy, "another thread was changing the lease of a packet's recipient", REMEDY_NOTHING) \
	X(address_budget, "one registered address received too much data", "raise [registration] address-bytes" REMEDY_RELOAD) \
	X(sender_budget, "one client sent too much data to the registered addresses of other clients", \
		"raise [registration] sender-bytes" REMEDY_RELOAD) \
	X(measure_budget, "a client asked for the packet counts of its call too often", REMEDY_NOTHING) \
	X(trunk_malformed, "a handshake message of another relay was malformed", REMEDY_STRAY) \
	X(trunk_not_for_us, "another relay's handshake was meant for a relay with a different key", \
		"if this relay's key or address has changed, give the new one to the operators of its peers") \
	X(trunk_cookie, "another relay's handshake had an old or a wrong cookie", \
		"nothing to do if \"relayctl mesh\" shows the trunks that you expect") \
	X(trunk_unknown, "a frame of another relay used keys that this relay does not have, or that had expired", \
		"nothing to do after a restart, because the relays make new keys") \
	X(trunk_forged, "a frame of another relay failed authentication", REMEDY_FORGED) \
	X(trunk_replay, "a frame of another relay arrived twice, or far too late", REMEDY_REPLAY) \
	X(trunk_inside, "an authentic frame of another relay held a malformed or unknown message", \
		"if this continues, upgrade both relays to the same release") \
	X(trunk_budget, "another relay sent too much data", "raise [federation] trunk-bytes" REMEDY_RELOAD) \
	X(trunk_down, "the trunk to the next relay had ended, or had no valid keys", \
		"if this continues, find the relay with \"relayctl mesh\", and check that UDP reaches it") \
	X(trunk_room, "a packet was too large for a frame to another relay", "have the application send smaller packets") \
	X(transit_off, "another relay sent data for a relay behind a NAT, and this relay forwards none", \
		"to forward it, set [federation] anchor to yes" REMEDY_RELOAD) \
	X(transit_budget, "a relay behind a NAT received too much data", "raise [federation] transit-bytes" REMEDY_RELOAD) \
	X(cell_malformed, "a cell of a circuit had a wrong size or header", REMEDY_STRAY) \
	X(cell_unknown, "a packet belonged to a circuit that had ended or never existed", \
		REMEDY_NOTHING ", because clients build new circuits") \
	X(cell_source, "a cell came from another address or trunk than its circuit's", \
		REMEDY_NOTHING ", because a client that has moved builds a new circuit") \
	X(cell_replay, "a cell arrived twice, or far too late", REMEDY_REPLAY) \
	X(cell_forged, "a cell failed authentication", REMEDY_FORGED) \
	X(cell_budget, "a circuit exceeded its fixed rate", "the circuit's client has to send less") \
	X(cell_not_joined, "a cell was meant for a next relay, and its circuit had none", REMEDY_NOTHING) \
	X(cell_inside, "a cell held, or would have held, something other than a native message", REMEDY_CLIENT_FAULT) \
	X(cell_room, "a packet was too large for the cells of its circuit", "have the application send smaller packets") \
	X(cell_held, "too many packets were waiting for the client of a paced circuit", \
		REMEDY_NOTHING ", because that client sets the pace") \
	X(front_gone, "a packet was meant for a client by TCP or TLS, and its relay-front had ended", \
		"if you did not restart it, read \"journalctl -u relay-front\"") \
	X(front_malformed, "a message between relay-front and a worker was invalid", \
		"if this continues, restart relay-front, and report a bug with \"relayctl report\"") \
	X(front_ring_full, "the queue to relay-front was full, or one client took more than its share of it", \
		"if this continues, raise [front] threads" REMEDY_RELOAD " and replace relay-front (systemctl reload relay-front)") \
	X(allocation_bandwidth, "an allocation exceeded its bandwidth limit", "raise [turn] allocation-bandwidth" REMEDY_RELOAD) \
	X(tenant_bandwidth, "a tenant exceeded its bandwidth limit", \
		"find the tenant with \"relayctl tenants\", raise its bandwidth" REMEDY_RELOAD) \
	X(relay_bandwidth, "all allocations together exceeded the bandwidth limit", "raise [turn] bandwidth" REMEDY_RELOAD) \
	X(node_bandwidth, "all traffic together exceeded the bandwidth limit", "raise [node] bandwidth" REMEDY_RELOAD) \
	X(room_malformed, "a member of a room sent a malformed frame", REMEDY_CLIENT_FAULT) \
	X(room_budget, "a member of a room exceeded its fixed rate", "that member's client has to send less") \
	X(socket_receive, "the receive buffer of one of the relay's UDP sockets was full", \
		"set the sysctl net.core.rmem_max to 4194304 and restart relay-dataplane; if this continues, add workers") \
	X(socket_send, "one of the relay's UDP sockets could not send a datagram", \
		"check the firewall's rules for outgoing packets, and that the machine has its listen addresses") \
	X(to_blocked, "a packet was meant for a blocked address", \
		"\"relayctl guard\" lists the rules, and \"relayctl guard allow PREFIX\" makes an exception")

// The same, and what the kernel drops for a port.
#define ALL_DROPS(X) STATS_DROPS(X) \
	X(tap_queue_full, "the kernel's queue of frames on a port's TAP was full", \
		"raise the TAP's txqueuelen (\"ip link set TAP txqueuelen N\")")
// clang-format on
