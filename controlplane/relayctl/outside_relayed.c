// SPDX-License-Identifier: BSD-3-Clause
// The check of the relayed port. See outside.h.
//
// The peer sends first. So a stateful firewall before the relay cannot take its packet for a reply,
// and a NAT before this machine lets the relay's packet in.
#include "controlplane/relayctl/outside.h"

#include "lib/net/address_text.h"
#include "lib/net/socket_endpoint.h"
#include "lib/net/special_ranges.h"

#include <sodium.h>

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define CHECK "relayed port"

enum { MARK_SIZE = 16 };

struct peer {
	int fd;
	uint8_t mark[MARK_SIZE];  // the payload of the packets
	struct net_endpoint seen; // this socket's address, as the relay sees it
};

// Returns true if a packet that the peer sends to `to` reaches the client.
static bool passes_in(struct outside *test, struct peer *peer, const struct net_endpoint *to)
{
	struct sockaddr_storage address;
	const socklen_t size = socket_endpoint_write(to, &address);
	struct stun_message m;
	struct stun_attribute a;

	randombytes_buf(peer->mark, MARK_SIZE);
	for (unsigned tries = 0; tries < OUTSIDE_TRIES; tries++) {
		sendto(peer->fd, peer->mark, MARK_SIZE, 0, (struct sockaddr *)&address, size);
		if (outside_link_receive(&test->link, STUN_DATA, NULL, &m) == 0 &&
			stun_find(&m, STUN_DATA_ATTRIBUTE, &a) && a.length == MARK_SIZE &&
			memcmp(a.value, peer->mark, MARK_SIZE) == 0 &&
			stun_find(&m, STUN_XOR_PEER_ADDRESS, &a) &&
			stun_read_xor_address(&m, &a, &peer->seen) == 0)
			return true;
	}
	return false;
}

// Returns true if a packet of the client reaches the peer, and sets *from to its source.
static bool passes_out(struct outside *test, const struct peer *peer, struct net_endpoint *from)
{
	uint8_t bytes[128], transaction[STUN_TRANSACTION_LENGTH];
	struct sockaddr_storage source;

	for (unsigned tries = 0; tries < OUTSIDE_TRIES; tries++) {
		socklen_t size = sizeof(source);
		randombytes_buf(transaction, sizeof(transaction));
		struct stun_builder b =
			stun_begin(bytes, sizeof(bytes), STUN_SEND, STUN_INDICATION, transaction);
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer->seen);
		stun_add(&b, STUN_DATA_ATTRIBUTE, peer->mark, MARK_SIZE);
		outside_link_send(&test->link, bytes, stun_finish(&b));
		poll(&(struct pollfd){.fd = peer->fd, .events = POLLIN}, 1, OUTSIDE_WAIT_MS);
		if (recvfrom(peer->fd, bytes, sizeof(bytes), 0, (struct sockaddr *)&source,
			    &size) == MARK_SIZE &&
			memcmp(bytes, peer->mark, MARK_SIZE) == 0) {
			socket_endpoint_read(&source, from);
			return true;
		}
	}
	return false;
}

// The address that has answered the client tells a wrong relayed address from a closed port.
static void explain_inbound(struct outside *test, struct peer *peer)
{
	const struct net_endpoint dialled = {
		.address = test->at.address, .port = test->relayed.port};
	char relayed[NET_ADDRESS_TEXT_SIZE], server[NET_ADDRESS_TEXT_SIZE];

	net_address_format(&test->relayed.address, relayed);
	net_address_format(&dialled.address, server);
	if (net_address_equal(&dialled.address, &test->relayed.address))
		outside_tell(test, CHECK, "ports_closed",
			"a peer's packets do not reach UDP port %u: open all of [address] "
			"relay-ports "
			"in the firewall, and forward them if there is a NAT",
			dialled.port);
	else if (passes_in(test, peer, &dialled))
		outside_tell(test, CHECK, "external_wrong",
			"the relay tells peers to send to %s, but their packets reach it at %s: "
			"set "
			"[address] external to %s",
			relayed, server, server);
	else
		outside_tell(test, CHECK, "external_or_ports",
			"a peer's packets reach UDP port %u neither at %s nor at %s: check that "
			"[address] external is right, and open [address] relay-ports in the "
			"firewall",
			dialled.port, relayed, server);
}

static void send_both_ways(struct outside *test, struct peer *peer)
{
	char relayed[NET_ENDPOINT_TEXT_SIZE], source[NET_ENDPOINT_TEXT_SIZE];
	struct net_endpoint from;

	net_endpoint_format(&test->relayed, relayed);
	if (!passes_in(test, peer, &test->relayed))
		explain_inbound(test, peer);
	else if (!passes_out(test, peer, &from))
		outside_tell(test, CHECK, "outbound_closed",
			"packets from %s do not reach the peer: let the relay send UDP to any "
			"address "
			"and port",
			relayed);
	else if (!net_endpoint_equal(&from, &test->relayed))
		outside_tell(test, CHECK, "source_changed",
			"packets from %s reach the peer from %s: let the NAT before the relay use "
			"the "
			"external address and preserve port numbers",
			relayed, net_endpoint_format(&from, source));
	else
		outside_tell(test, CHECK, NULL, "packets pass in both directions");
}

void outside_check_relayed(struct outside *test)
{
	char relayed[NET_ADDRESS_TEXT_SIZE], server[NET_ADDRESS_TEXT_SIZE];
	const char *range, *unused;

	// On this machine's network, that address may belong to another host, so nothing is sent.
	if (special_range_denied(&test->relayed.address, &range) &&
		!special_range_denied(&test->at.address, &unused)) {
		outside_tell(test, CHECK, "external_missing",
			"the relay tells peers to send to %s, which the Internet cannot reach "
			"(%s): "
			"set [address] external to the public address, probably %s",
			net_address_format(&test->relayed.address, relayed), range,
			net_address_format(&test->at.address, server));
		return;
	}
	struct peer peer = {.fd = socket(test->at.address.family == NET_IPV6 ? AF_INET6 : AF_INET,
				    SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
	if (peer.fd < 0) {
		outside_tell(test, CHECK, "local_error", "this machine cannot open a socket: %s",
			strerror(errno));
		return;
	}
	send_both_ways(test, &peer);
	close(peer.fd);
}
