// SPDX-License-Identifier: BSD-3-Clause
// The shared memory is one region: the outward ring, the inward ring, and the buffers of each.
#include "perf/generator/memif_client.h"

#include "perf/generator/fail.h"

#include <assert.h>
#include <fcntl.h>
#include <netinet/ether.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { INIT = 3, ADD_REGION, ADD_RING, CONNECT, CONNECTED, DISCONNECT };
enum { PROTOCOL = 0x0200, COOKIE = 0x3E31F20, NO_INTERRUPTS = 1, OUTWARD = 1, HUGEPAGE = 2 << 20 };

struct __attribute__((packed)) message {
	uint16_t type;
	union __attribute__((packed)) {
		uint16_t version; // of INIT; the id is 0, and the mode is Ethernet
		struct __attribute__((packed)) {
			uint16_t index;
			uint64_t size;
		} region;
		struct __attribute__((packed)) {
			uint16_t flags, index, region;
			uint32_t offset;
			uint8_t log2_slots;
		} ring;
		struct __attribute__((packed)) {
			uint32_t code;
			char text[96];
		} disconnect;
		uint8_t whole[126];
	};
};
static_assert(sizeof(struct message) == 128, "every memif message has this size");

enum { CONNECT_TRIES = 100, CONNECT_PAUSE_US = 100000 };

static void await_message(int connection)
{
	struct message message = {0};
	if (recv(connection, &message, sizeof(message), 0) <= 0)
		fail("the memif server has closed the connection", NULL);
	message.disconnect.text[sizeof(message.disconnect.text) - 1] = 0;
	if (message.type == DISCONNECT)
		fail("the memif server refuses the connection", message.disconnect.text);
}

// Sends a message, and waits for its answer. fd: goes with it, unless it is -1.
static void ask(int connection, struct message message, int fd)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fd))] = {0};
	struct iovec data = {&message, sizeof(message)};
	struct msghdr header = {.msg_iov = &data, .msg_iovlen = 1};
	if (fd >= 0) {
		header.msg_control = control;
		header.msg_controllen = sizeof(control);
		struct cmsghdr *rights = CMSG_FIRSTHDR(&header);
		rights->cmsg_len = CMSG_LEN(sizeof(fd));
		rights->cmsg_level = SOL_SOCKET;
		rights->cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(rights), &fd, sizeof(fd));
	}
	if (sendmsg(connection, &header, MSG_NOSIGNAL) < 0)
		fail("cannot write to the memif server", strerror(errno));
	await_message(connection);
}

// Makes the region and its rings. Returns its descriptor.
static int make_region(struct memif_client *client, size_t *size)
{
	const size_t ring = sizeof(*client->out) + client->slots * sizeof(client->out->slots[0]);
	const size_t buffers = (size_t)client->slots * MEMIF_CLIENT_BUFFER;
	const int fd = memfd_create("memif", MFD_HUGETLB | MFD_ALLOW_SEALING);
	*size = roundup(2 * (ring + buffers), (size_t)HUGEPAGE);
	if (fd < 0 || ftruncate(fd, (off_t)*size) || fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK))
		fail("cannot make the memif region", strerror(errno));
	void *memory = mmap(NULL, *size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, fd, 0);
	if (memory == MAP_FAILED)
		fail("cannot get hugepages for the memif region", strerror(errno));
	client->memory = memory;
	client->out = memory;
	client->in = (void *)(client->memory + ring);
	client->out_buffers = client->memory + 2 * ring;
	client->out->cookie = client->in->cookie = COOKIE;
	client->out->flags = client->in->flags = NO_INTERRUPTS;
	for (unsigned i = 0; i < client->slots; i++) {
		client->out->slots[i].offset = (uint32_t)(2 * ring + i * MEMIF_CLIENT_BUFFER);
		client->in->slots[i].offset = (uint32_t)(client->out->slots[i].offset + buffers);
		client->in->slots[i].length = MEMIF_CLIENT_BUFFER;
	}
	return fd;
}

// Returns the eventfd of its interrupts.
static int add_ring(
	const struct memif_client *client, int connection, const struct memif_client_ring *ring)
{
	const struct message message = {.type = ADD_RING,
		.ring = {.flags = ring == client->out ? OUTWARD : 0,
			.offset = (uint32_t)((const uint8_t *)ring - client->memory),
			.log2_slots = (uint8_t)__builtin_ctz(client->slots)}};
	const int interrupt = eventfd(0, EFD_NONBLOCK);
	ask(connection, message, interrupt);
	return interrupt;
}

// Returns a connection whose interface the server has accepted. DPDK refuses an interface until its
// port has started, although the socket is there.
static int connect_to(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	for (unsigned tries = 0; tries < CONNECT_TRIES; tries++) {
		struct message message = {.whole = {0}};
		const int connection = socket(AF_UNIX, SOCK_SEQPACKET, 0);
		if (connect(connection, (struct sockaddr *)&address, sizeof(address)))
			fail(path, strerror(errno));
		await_message(connection); // the server's greeting
		message.type = INIT;
		message.version = PROTOCOL;
		if (send(connection, &message, sizeof(message), MSG_NOSIGNAL) > 0 &&
			recv(connection, &message, sizeof(message), 0) > 0 &&
			message.type != DISCONNECT)
			return connection;
		close(connection);
		usleep(CONNECT_PAUSE_US);
	}
	fail("the memif server has no interface with the id 0", path);
}

void memif_client_open(struct memif_client *client, const char *path, unsigned slots)
{
	size_t size;
	*client = (struct memif_client){.slots = slots};
	const int region = make_region(client, &size);
	const int connection = connect_to(path);
	ask(connection, (struct message){.type = ADD_REGION, .region.size = size}, region);
	client->interrupt = add_ring(client, connection, client->out);
	add_ring(client, connection, client->in);
	ask(connection, (struct message){.type = CONNECT, .whole = "generator"}, -1);
	memif_client_release(client); // a server resets the rings when it connects
}

void memif_client_publish_and_wake(struct memif_client *client)
{
	if (client->out->head == client->written)
		return;
	client->out->head = client->written;
	if (!(client->out->flags & NO_INTERRUPTS))
		eventfd_write(client->interrupt, 1);
}

struct flow_path memif_client_path(const char *server_mac)
{
	const struct ether_addr *address = ether_aton(server_mac);
	struct flow_path path = {.own_mac = {0x02, 0, 0, 0, 0, 0x02}};
	if (address == NULL)
		fail("not a MAC address", server_mac);
	memcpy(path.relay_mac, address, sizeof(path.relay_mac));
	return path;
}
