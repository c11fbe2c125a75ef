// SPDX-License-Identifier: BSD-3-Clause
// Checks the XDP baseline before it is measured. Datagrams of even and odd lengths go through a
// channel and back, with and without a UDP checksum. Both ends are connected sockets, so the kernel
// judges MAC addresses, IP addresses, ports, lengths and checksums. The ends must not leave their
// checksums to the interface.
//
//   xdp_check CLIENT-NAMESPACE ADDRESS PEER-NAMESPACE ADDRESS:PORT SERVER-ADDRESS:PORT
#include "lib/net/address_text.h"
#include "lib/wire/channel_data.h"
#include "perf/generator/af_xdp_port.h"
#include "perf/generator/fail.h"
#include "perf/generator/turn_session.h"

#include <sodium.h>

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

enum { CHANNEL = 0x4ABC, PAYLOAD_MAX = 1400, WAIT_MS = 2000 };

static struct sockaddr_in socket_address(const struct net_endpoint *endpoint)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(endpoint->port)};
	memcpy(&address.sin_addr, endpoint->address.bytes, sizeof(address.sin_addr));
	return address;
}

static int open_peer(const struct net_endpoint *peer, const struct net_endpoint *relayed)
{
	const struct sockaddr_in own = socket_address(peer), other = socket_address(relayed);
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || bind(fd, (const struct sockaddr *)&own, sizeof(own)) ||
		connect(fd, (const struct sockaddr *)&other, sizeof(other)))
		fail("cannot open the peer's socket", strerror(errno));
	return fd;
}

static void put(int fd, const uint8_t *bytes, size_t length, int no_checksum)
{
	if (setsockopt(fd, SOL_SOCKET, SO_NO_CHECK, &no_checksum, sizeof(no_checksum)) ||
		send(fd, bytes, length, 0) < 0)
		fail("cannot send", strerror(errno));
}

static void expect(int fd, const uint8_t *bytes, size_t length, const char *who)
{
	uint8_t got[2 * PAYLOAD_MAX];
	struct pollfd wait = {.fd = fd, .events = POLLIN};
	if (poll(&wait, 1, WAIT_MS) != 1 ||
		recv(fd, got, sizeof(got), MSG_DONTWAIT) != (ssize_t)length ||
		memcmp(got, bytes, length) != 0)
		fail("a relayed datagram is missing or wrong", who);
}

static void there_and_back(int client, int peer, uint16_t length, int no_checksum)
{
	uint8_t message[CHANNEL_DATA_HEADER_LENGTH + PAYLOAD_MAX];
	uint8_t *payload = message + CHANNEL_DATA_HEADER_LENGTH;
	channel_data_write_header(message, CHANNEL, length);
	randombytes_buf(payload, length);
	put(client, message, CHANNEL_DATA_HEADER_LENGTH + length, no_checksum);
	expect(peer, payload, length, "at the peer");
	put(peer, payload, length, no_checksum);
	expect(client, message, CHANNEL_DATA_HEADER_LENGTH + length, "at the client");
}

int main(int argc, char **argv)
{
	static const uint16_t lengths[] = {4, 5, 172, 255, 256, PAYLOAD_MAX};
	const struct turn_login login = {"", ""};
	struct net_address client;
	struct net_endpoint peer, server;
	struct turn_session session;
	unsigned code;
	if (argc != 6 || net_address_parse(argv[2], &client) ||
		net_endpoint_parse(argv[4], &peer) || net_endpoint_parse(argv[5], &server))
		fail("expected NAMESPACE ADDRESS NAMESPACE ADDRESS:PORT ADDRESS:PORT", NULL);

	af_xdp_enter(argv[1]);
	int error = turn_session_open(&session, &login, &client, &server, &peer, CHANNEL, &code);
	if (error)
		fail("cannot bind a channel", strerror(-error));
	af_xdp_enter(argv[3]);
	int fd = open_peer(&peer, &session.relayed);
	for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
		there_and_back(session.socket, fd, lengths[i], 0);
		there_and_back(session.socket, fd, lengths[i], 1);
	}
	return 0;
}
