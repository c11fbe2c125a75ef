// SPDX-License-Identifier: BSD-3-Clause
// Loads the XDP baseline (xdp/channels.bpf.c) onto two interfaces of a lab, and fills its map. It
// answers Allocate and ChannelBind without asking for credentials, so that the generator treats it
// as any relay. It sees no relayed packet. The program is detached when this process ends.
//
//   xdp_relay OBJECT IPV4-ADDRESS CLIENT-SIDE PEER-SIDE
//
// A side is INTERFACE,ITS-MAC,NEIGHBOUR'S-MAC. Prints "serving" when it is ready. If the kernel
// does not load or attach the program, it says so and exits with 77.
#include "lib/net/address_text.h"
#include "lib/wire/stun.h"
#include "perf/generator/fail.h"
#include "perf/xdp/channels.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <linux/if_link.h>
#include <net/if.h>
#include <netinet/ether.h>
#include <netinet/in.h>
#include <sys/socket.h>

enum { EXIT_REFUSED = 77, RELAYED_PORT_FIRST = 49152, MESSAGE_MAX = 1500 };

struct server {
	int map;
	struct sockaddr_in address;
	struct channel_rewrite to_client, to_peer; // without a flow
	struct sockaddr_in clients[CHANNELS_MAX];  // client i has RELAYED_PORT_FIRST + i
	unsigned client_count;
};

static void parse_mac(const char *text, uint8_t mac[static ETH_ALEN])
{
	struct ether_addr parsed;
	if (text == NULL || ether_aton_r(text, &parsed) == NULL)
		fail("expected INTERFACE,MAC,MAC", text);
	memcpy(mac, &parsed, ETH_ALEN);
}

static struct channel_rewrite parse_side(char *text)
{
	const char *name = strsep(&text, ",");
	struct channel_rewrite side = {.interface = if_nametoindex(name)};
	if (side.interface == 0)
		fail("no such interface", name);
	parse_mac(strsep(&text, ","), side.source_mac);
	parse_mac(text, side.destination_mac);
	return side;
}

// Ends the process if `result`, libbpf's, is a negative errno.
static void need_kernel(int result, const char *verb)
{
	if (result >= 0)
		return;
	fprintf(stderr, "xdp_relay: the kernel does not %s the XDP program: %s\n", verb,
		strerror(-result));
	exit(EXIT_REFUSED);
}

static void load(struct server *server, const char *path)
{
	struct bpf_object *object = bpf_object__open_file(path, NULL);
	if (object == NULL)
		fail("cannot read the XDP program; run make perf-programs", path);
	need_kernel(bpf_object__load(object), "load");
	server->map = bpf_object__find_map_fd_by_name(object, "channels");

	// In the driver or not at all: generic XDP would be another baseline.
	const struct bpf_link_create_opts how = {.sz = sizeof(how), .flags = XDP_FLAGS_DRV_MODE};
	int program = bpf_program__fd(bpf_object__next_program(object, NULL));
	need_kernel(bpf_link_create(program, (int)server->to_client.interface, BPF_XDP, &how),
		"attach");
	need_kernel(
		bpf_link_create(program, (int)server->to_peer.interface, BPF_XDP, &how), "attach");
}

// Returns the client's relayed port, which it gets with its first request.
static uint16_t relayed_port(struct server *server, const struct sockaddr_in *client)
{
	unsigned i = 0;
	while (i < server->client_count &&
		memcmp(&server->clients[i], client, sizeof(*client)) != 0)
		i++;
	if (i == CHANNELS_MAX)
		fail("too many clients", NULL);
	if (i == server->client_count)
		server->clients[server->client_count++] = *client;
	return (uint16_t)(RELAYED_PORT_FIRST + i);
}

// Makes what arrives as `from` leave on `side`, as an answer to `other` would.
static void install(const struct server *server, const struct channel_flow *from,
	const struct channel_flow *other, struct channel_rewrite side)
{
	side.flow = (struct channel_flow){.source = other->destination,
		.destination = other->source,
		.source_port = other->destination_port,
		.destination_port = other->source_port,
		.channel = other->channel};
	if (bpf_map_update_elem(server->map, from, &side, BPF_ANY))
		fail("cannot add a channel", strerror(errno));
}

// Returns false if the request names no channel or no IPv4 peer.
static bool bind_channel(
	struct server *server, const struct sockaddr_in *client, const struct stun_message *request)
{
	struct stun_attribute a;
	struct net_endpoint peer;
	uint32_t number;
	if (!stun_find(request, STUN_CHANNEL_NUMBER, &a) || stun_read_u32(&a, &number) ||
		number >> 16 == 0 || !stun_find(request, STUN_XOR_PEER_ADDRESS, &a) ||
		stun_read_xor_address(request, &a, &peer) || peer.address.family != NET_IPV4)
		return false;

	const struct channel_flow from_client = {.source = client->sin_addr.s_addr,
		.destination = server->address.sin_addr.s_addr,
		.source_port = client->sin_port,
		.destination_port = server->address.sin_port,
		.channel = htons((uint16_t)(number >> 16))};
	struct channel_flow from_peer = {.destination = server->address.sin_addr.s_addr,
		.source_port = htons(peer.port),
		.destination_port = htons(relayed_port(server, client))};
	memcpy(&from_peer.source, peer.address.bytes, sizeof(from_peer.source));
	install(server, &from_client, &from_peer, server->to_peer);
	install(server, &from_peer, &from_client, server->to_client);
	return true;
}

// Returns the length of the answer, 0 if the request gets none.
static size_t answer(struct server *server, const struct sockaddr_in *client,
	const struct stun_message *request, uint8_t out[static MESSAGE_MAX])
{
	struct stun_builder b = stun_begin(
		out, MESSAGE_MAX, request->method, STUN_SUCCESS, stun_transaction(request));
	if (request->method == STUN_ALLOCATE) {
		const struct net_endpoint relayed = {
			.address = net_address_v4(&server->address.sin_addr),
			.port = relayed_port(server, client)};
		stun_add_xor_address(&b, STUN_XOR_RELAYED_ADDRESS, &relayed);
	} else if (request->method != STUN_CHANNEL_BIND || !bind_channel(server, client, request)) {
		return 0;
	}
	return stun_finish(&b);
}

[[noreturn]] static void serve(struct server *server)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || bind(fd, (const struct sockaddr *)&server->address, sizeof(server->address)))
		fail("cannot listen", strerror(errno));
	puts("serving");
	fflush(stdout);
	for (;;) {
		uint8_t in[MESSAGE_MAX], out[MESSAGE_MAX];
		struct stun_message request;
		struct sockaddr_in client = {0};
		socklen_t size = sizeof(client);
		ssize_t got = recvfrom(fd, in, sizeof(in), 0, (struct sockaddr *)&client, &size);
		if (got < 0)
			fail("cannot receive", strerror(errno));
		if (stun_parse(in, (size_t)got, &request) || request.class != STUN_REQUEST)
			continue;
		size_t length = answer(server, &client, &request, out);
		if (length)
			sendto(fd, out, length, 0, (const struct sockaddr *)&client, size);
	}
}

int main(int argc, char **argv)
{
	static struct server server;
	struct net_address address;
	if (argc != 5 || net_address_parse(argv[2], &address) || address.family != NET_IPV4)
		fail("expected OBJECT IPV4-ADDRESS INTERFACE,MAC,MAC INTERFACE,MAC,MAC", NULL);
	server.address.sin_family = AF_INET;
	server.address.sin_port = htons(CHANNELS_PORT);
	memcpy(&server.address.sin_addr, address.bytes, sizeof(server.address.sin_addr));
	server.to_client = parse_side(argv[3]);
	server.to_peer = parse_side(argv[4]);
	load(&server, argv[1]);
	serve(&server);
}
