// SPDX-License-Identifier: BSD-3-Clause
// The kernel's door, with the real kernel behind it: what a datagram looks like that comes by it,
// who gets it, what is too long, too much, or too much from one network, and the way back. Needs
// root; in a network namespace of its own, whose loopback interface has the relay's addresses.
// wrap: dataplane_now_ms
// wrap: steer_door_open
// wrap: pipeline_sockets
// wrap: conntrack_in_use
#include "tests/unit/fixtures/dpdk_env.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/host.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/table/relay_ports.h"
#include "dataplane/worker/sockets.h"
#include "ebpf/door.h"
#include "ebpf/door_flows.h"
#include "lib/wire/headers.h"

#include <rte_ring.h>
#include <sodium.h>

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { LISTEN = 3478, FIRST = 50000, LAST = 50099, OTHER = 7000 };

static const char *const ours[2] = {"192.0.2.1", "2001:db8::1"};
static const char *const client[2] = {"198.51.100.7", "2001:db8:7::7"};

static struct dataplane dataplane;
static struct worker workers[2];
static uint64_t now_ms;

uint64_t __wrap_dataplane_now_ms(void);
uint64_t __wrap_dataplane_now_ms(void)
{
	return now_ms;
}

static bool tracks;

bool __wrap_conntrack_in_use(void);
bool __wrap_conntrack_in_use(void)
{
	return tracks;
}

static bool old_kernel; // knows no such program

__typeof__(steer_door_open) __real_steer_door_open, __wrap_steer_door_open;
int __wrap_steer_door_open(struct steer_door *door, const int *sockets, unsigned count,
	const struct steer_config *config)
{
	return old_kernel ? -EINVAL : __real_steer_door_open(door, sockets, count, config);
}

void __wrap_pipeline_sockets(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now);
void __wrap_pipeline_sockets(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	(void)worker, (void)now;
	rte_pktmbuf_free_bulk(mbufs, count);
}

static struct net_address address_of(const char *text)
{
	uint8_t bytes[16];
	if (inet_pton(AF_INET, text, bytes) == 1)
		return net_address_v4(bytes);
	assert_int_equal(inet_pton(AF_INET6, text, bytes), 1);
	return net_address_v6(bytes);
}

static void command(const char *line)
{
	if (system(line) != 0)
		fail_msg("failed: %s", line);
}

static int network_make(void **state)
{
	(void)state;
	dpdk_env_start();
	if (unshare(CLONE_NEWNET))
		return -1;
	command("ip link set lo up && ip address add 203.0.113.7 dev lo");
	for (int v6 = 0; v6 < 2; v6++) {
		char line[96];
		snprintf(line, sizeof(line), "ip address add %s dev lo %s", ours[v6],
			v6 ? "nodad" : "");
		command(line);
		snprintf(line, sizeof(line), "ip address add %s dev lo %s", client[v6],
			v6 ? "nodad" : "");
		command(line);
	}
	return 0;
}

static int up(void **state)
{
	(void)state;
	char error[HOST_ERROR_SIZE] = "";
	struct node_addresses *addresses = &dataplane.publish.slots[0].addresses;
	memset(&dataplane, 0, sizeof(dataplane));
	*addresses = (struct node_addresses){
		.listen = {address_of(ours[0]), address_of(ours[1])},
		.listen_count = 2,
		.port = LISTEN,
		.relay_first = FIRST,
		.relay_last = LAST,
	};
	dataplane.relay_ports = relay_ports_create(addresses);
	assert_non_null(dataplane.relay_ports);
	dataplane.worker_count = 2;
	for (unsigned w = 0; w < 2; w++) {
		workers[w].id = (uint16_t)w;
		workers[w].addresses = addresses;
		workers[w].machine = machine_create(&dataplane.doorbell, &dataplane.stop);
		assert_non_null(workers[w].machine);
		dataplane.workers[w] = &workers[w];
	}
	if (!host_open(&dataplane, true, error))
		fail_msg("%s", error);
	workers[0].pool = workers[1].pool = host_buffers(dataplane.host);
	now_ms = 1000000;
	tracks = false;
	return 0;
}

static int down(void **state)
{
	(void)state;
	for (unsigned w = 0; w < 2; w++)
		machine_drain(workers[w].machine);
	host_close(&dataplane);
	for (unsigned w = 0; w < 2; w++)
		machine_free(workers[w].machine);
	relay_ports_free(dataplane.relay_ports);
	return 0;
}

static socklen_t socket_address(const char *text, uint16_t port, struct sockaddr_storage *out)
{
	struct net_address address = address_of(text);
	memset(out, 0, sizeof(*out));
	if (address.family == NET_IPV4) {
		struct sockaddr_in *v4 = (struct sockaddr_in *)out;
		v4->sin_family = AF_INET;
		v4->sin_port = htons(port);
		memcpy(&v4->sin_addr, address.bytes, 4);
		return sizeof(*v4);
	}
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)out;
	v6->sin6_family = AF_INET6;
	v6->sin6_port = htons(port);
	memcpy(&v6->sin6_addr, address.bytes, 16);
	return sizeof(*v6);
}

static int udp(const char *text, uint16_t port)
{
	struct sockaddr_storage address;
	socklen_t length = socket_address(text, port, &address);
	int fd = socket(address.ss_family, SOCK_DGRAM, 0);
	assert_true(fd >= 0);
	assert_return_code(bind(fd, (struct sockaddr *)&address, length), errno);
	return fd;
}

static void say(int fd, const char *to, uint16_t port, const void *data, size_t size)
{
	struct sockaddr_storage address;
	socklen_t length = socket_address(to, port, &address);
	assert_int_equal(
		sendto(fd, data, size, 0, (struct sockaddr *)&address, length), (ssize_t)size);
}

// Loopback delivers before sendto returns.
static unsigned take_in(void)
{
	unsigned count = 0, more;
	while ((more = host_receive(&dataplane)) > 0)
		count += more;
	return count;
}

static unsigned read_by(unsigned worker)
{
	unsigned count = 0, more;
	workers[worker].machine->sockets->read_due = 0;
	while ((more = sockets_turn(&workers[worker], 0)) > 0)
		count += more;
	return count;
}

static struct rte_mbuf *given_to(unsigned worker)
{
	void *mbuf = NULL;
	rte_ring_sc_dequeue(workers[worker].machine->from_main, &mbuf);
	return mbuf;
}

static uint64_t counted(enum host_counter counter)
{
	return host_count(&dataplane, counter);
}

// Sends a datagram that the main thread gets, as if it began a flow.
static void say_first(int fd, const char *to, const void *data, size_t size)
{
	door_flows_recall(workers[0].machine->sockets->door);
	say(fd, to, LISTEN, data, size);
}

// ---- the story ----

static void a_datagram_gets_its_headers_back(void **state)
{
	(void)state;
	uint8_t data[UDP_DATAGRAM_MAX];
	for (unsigned i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)(i * 7);
	for (int v6 = 0; v6 < 2; v6++) {
		int fd = udp(client[v6], OTHER);
		const int ttl = 33;
		setsockopt(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_UNICAST_HOPS : IP_TTL,
			&ttl, sizeof(ttl));
		const size_t sizes[] = {0, 1, 1471, sizeof(data)};
		for (unsigned s = 0; s < 4; s++) {
			say_first(fd, ours[v6], data, sizes[s]);
			assert_int_equal(take_in(), 1);
			struct rte_mbuf *mbuf = given_to(0);
			mbuf = mbuf ? mbuf : given_to(1);
			assert_non_null(mbuf);
			const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
			struct headers h;
			assert_int_equal(
				headers_parse(frame, rte_pktmbuf_data_len(mbuf), &h), HEADERS_UDP);
			struct net_address from = address_of(client[v6]), to = address_of(ours[v6]);
			assert_memory_equal(h.source, from.bytes, v6 ? 16 : 4);
			assert_memory_equal(h.destination, to.bytes, v6 ? 16 : 4);
			assert_int_equal(h.source_port, OTHER);
			assert_int_equal(h.destination_port, LISTEN);
			assert_int_equal(h.ttl, ttl);
			assert_int_equal(h.payload_length, sizes[s]);
			assert_memory_equal(frame + h.payload_offset, data, sizes[s]);
			const struct packet_private *private = rte_mbuf_to_priv(mbuf);
			assert_int_equal(private->kind, PACKET_FROM_HOST);
			rte_pktmbuf_free(mbuf);
		}
		close(fd);
	}
	assert_int_equal(counted(HOST_datagrams), 8);
}

static void the_owner_of_a_port_gets_it(void **state)
{
	(void)state;
	assert_int_equal(worker_open_port(&workers[1], 0, FIRST + 5), 0);
	int fd = udp(client[0], OTHER);
	say(fd, ours[0], FIRST + 5, "x", 1);
	assert_int_equal(take_in() + read_by(0), 0);
	assert_int_equal(read_by(1), 1);
	close(fd);
}

// The socket overflows, and no later datagram comes to tell of it.
static void workers_read_a_local_client_and_count_the_kernels_drops(void **state)
{
	(void)state;
	enum { SENT = 2000 };
	static const uint8_t data[8000];
	int fd = udp(ours[0], OTHER);
	for (unsigned i = 0; i < SENT; i++)
		say(fd, ours[0], LISTEN, data, sizeof(data));
	assert_int_equal(take_in(), 0);
	const unsigned count = read_by(0) + read_by(1);
	assert_in_range(count, HOST_BUFFERS + 1, SENT - 1);
	assert_int_equal(workers[0].stats.drop[DROP_socket_receive] +
				 workers[1].stats.drop[DROP_socket_receive],
		SENT - count);
	close(fd);
}

static void what_is_not_the_relays_stays_with_its_program(void **state)
{
	(void)state;
	int service = udp(ours[0], OTHER), fd = udp(client[0], OTHER);
	char data[8];
	say(fd, ours[0], OTHER, "service", 7);
	assert_int_equal(recv(service, data, sizeof(data), MSG_DONTWAIT), 7);
	assert_int_equal(take_in(), 0);
	close(service);
	close(fd);
}

static void longer_ones_are_dropped_and_counted(void **state)
{
	(void)state;
	static const uint8_t data[UDP_DATAGRAM_MAX + 1];
	int fd = udp(client[0], OTHER);
	say(fd, ours[0], LISTEN, data, sizeof(data));
	assert_int_equal(take_in(), 1);
	assert_int_equal(counted(HOST_too_big), 1);
	assert_int_equal(counted(HOST_datagrams), 0);
	close(fd);
}

// Nothing takes them out of the rings, as when workers are busy: memory stays as it is, and the
// socket is emptied all the same.
static void memory_is_bounded(void **state)
{
	(void)state;
	int fd = udp(client[0], OTHER);
	for (unsigned i = 0; i < 2 * HOST_BUFFERS; i++) {
		say_first(fd, ours[0], "x", 1);
		assert_int_equal(take_in(), 1);
	}
	assert_int_equal(
		counted(HOST_datagrams) + counted(HOST_no_buffer) + counted(HOST_ring_full),
		2 * HOST_BUFFERS);
	assert_in_range(counted(HOST_datagrams), 1, HOST_BUFFERS);
	close(fd);
}

static void drain(void)
{
	for (unsigned w = 0; w < 2; w++)
		for (struct rte_mbuf *mbuf; (mbuf = given_to(w)) != NULL;)
			rte_pktmbuf_free(mbuf);
}

static unsigned accepted(int fd, unsigned count)
{
	uint64_t before = counted(HOST_datagrams);
	for (unsigned i = 0; i < count; i++) {
		say_first(fd, ours[0], "x", 1);
		take_in();
		drain();
	}
	return (unsigned)(counted(HOST_datagrams) - before);
}

// Within a tenth of a second, which the clock stands still for.
static void one_network_gets_a_quarter(void **state)
{
	(void)state;
	const unsigned share = HOST_RATE / 10 / HOST_SHARE;
	int flood = udp(client[0], OTHER), honest = udp("203.0.113.7", OTHER);
	assert_int_equal(accepted(flood, share + 100), share);
	assert_int_equal(counted(HOST_share), 100);
	assert_int_equal(accepted(honest, 10), 10);
	now_ms += 100;
	assert_int_equal(accepted(flood, 10), 10);
	close(flood);
	close(honest);
}

static bool goes_to_a_worker(int fd, const char *to)
{
	say(fd, to, LISTEN, "x", 1);
	const unsigned count = read_by(0) + read_by(1);
	assert_int_equal(count + take_in(), 1);
	drain();
	return count;
}

static void wait_seconds(unsigned count)
{
	while (count--)
		host_tick(&dataplane, now_ms += 1000);
}

static void a_worker_has_a_flow_until_it_is_idle(void **state)
{
	(void)state;
	const struct steer_door_workers *map = workers[0].machine->sockets->door;
	for (int v6 = 0; v6 < 2; v6++) {
		int fd = udp(client[v6], OTHER);
		assert_false(goes_to_a_worker(fd, ours[v6]));
		for (unsigned i = 0; i < 2; i++) {
			wait_seconds(DOOR_FLOW_IDLE_S - 1);
			assert_true(goes_to_a_worker(fd, ours[v6]));
		}
		wait_seconds(DOOR_FLOW_IDLE_S);
		assert_false(goes_to_a_worker(fd, ours[v6]));
		assert_true(goes_to_a_worker(fd, ours[v6]));
		wait_seconds(DOOR_FLOW_IDLE_S + 1);
		assert_true(sodium_is_zero((const void *)map->flows, sizeof(map->flows)));
		close(fd);
	}
}

static void a_first_nat_rule_brings_flows_back_to_main(void **state)
{
	(void)state;
	int fd = udp(client[0], OTHER);
	assert_false(goes_to_a_worker(fd, ours[0]));
	tracks = true;
	wait_seconds(1);
	assert_false(goes_to_a_worker(fd, ours[0]));
	wait_seconds(1);
	assert_true(goes_to_a_worker(fd, ours[0]));
	close(fd);
}

static void a_full_table_keeps_its_flows_and_main_serves_new_ones(void **state)
{
	(void)state;
	int early = udp(client[0], OTHER), late = udp(client[0], OTHER + 1);
	assert_false(goes_to_a_worker(early, ours[0]));
	for (uint32_t i = 0; i < 64 * STEER_DOOR_BUCKETS; i++) {
		const struct net_endpoint other = {.address = net_address_v4(&i)};
		door_flows_add(workers[0].machine->sockets->door, &other, &other, 0, false);
	}
	assert_true(goes_to_a_worker(early, ours[0]));
	assert_false(goes_to_a_worker(late, ours[0]));
	assert_false(goes_to_a_worker(late, ours[0]));
	assert_int_equal(counted(HOST_datagrams), 4);
	close(early);
	close(late);
}

static void the_way_back(void **state)
{
	(void)state;
	struct rte_mempool *pool = rte_pktmbuf_pool_create(
		"back", 15, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	for (int v6 = 0; v6 < 2; v6++) {
		struct net_address from = address_of(ours[v6]), to = address_of(client[v6]);
		const struct datagram d = {
			.source = from.bytes,
			.destination = to.bytes,
			.source_port = LISTEN,
			.destination_port = OTHER,
			.family = from.family,
			.ttl = 64,
		};
		int fd = udp(client[v6], OTHER);
		struct rte_mbuf *mbuf = rte_pktmbuf_alloc(pool);
		memcpy(rte_pktmbuf_append(mbuf, 5), "hello", 5);
		assert_true(datagram_wrap(mbuf, &d, DATAGRAM_COMPUTE));
		worker_to_kernel(&workers[v6], mbuf, API_NO_PORT);
		sockets_turn(&workers[v6], 0);
		char data[8];
		struct pollfd ready = {.fd = fd, .events = POLLIN};
		assert_int_equal(poll(&ready, 1, 3000), 1);
		assert_int_equal(recv(fd, data, sizeof(data), MSG_DONTWAIT), 5);
		assert_memory_equal(data, "hello", 5);
		close(fd);
	}
	assert_int_equal(counted(HOST_to_kernel), 2);
	assert_int_equal(rte_mempool_in_use_count(pool), 0);
	rte_mempool_free(pool);
}

static bool holds(const struct rte_mbuf *mbuf, const char *text)
{
	return memmem(mbuf->buf_addr, mbuf->buf_len, text, strlen(text)) != NULL;
}

static void nothing_stays_in_free_buffers(void **state)
{
	(void)state;
	static const char secret[] = "a client's bytes";
	int fd = udp(client[0], OTHER);
	say(fd, ours[0], LISTEN, secret, sizeof(secret));
	assert_int_equal(take_in(), 1);
	struct rte_mbuf *mbuf = given_to(0);
	mbuf = mbuf ? mbuf : given_to(1);
	assert_true(holds(mbuf, secret));
	now_ms += 200;
	host_tick(&dataplane, now_ms); // it is still on its way
	assert_true(holds(mbuf, secret));
	rte_pktmbuf_free(mbuf);
	host_tick(&dataplane, now_ms);
	assert_false(holds(mbuf, secret));
	close(fd);
}

static void a_door_that_does_not_open_says_why(void **state)
{
	(void)state;
	char error[HOST_ERROR_SIZE] = "";
	int before = dup(0);
	close(before);
	host_close(&dataplane);
	old_kernel = true;
	(void)host_open(&dataplane, true, error);
	old_kernel = false;
	assert_null(dataplane.host);
	assert_int_equal(host_error(), EINVAL);
	assert_non_null(strstr(error, "sk_lookup"));
	assert_non_null(strstr(error, "Linux 5.9"));
	assert_non_null(strstr(error, strerror(EINVAL)));
	int after = dup(0); // the lowest that is free
	close(after);
	assert_true(after < before);
}

// As relay-ports = 10000-65535 wants it: the kernel has no port left to pick.
static void opens_when_every_local_port_is_reserved(void **state)
{
	(void)state;
	char error[HOST_ERROR_SIZE] = "";
	host_close(&dataplane);
	command("echo 1024-65535 >/proc/sys/net/ipv4/ip_local_reserved_ports");
	(void)host_open(&dataplane, true, error);
	command("echo >/proc/sys/net/ipv4/ip_local_reserved_ports");
	assert_string_equal(error, "");
	assert_non_null(dataplane.host);
	int fd = udp(client[0], OTHER);
	say(fd, ours[0], LISTEN, "hello", 5);
	assert_int_equal(take_in(), 1);
	struct rte_mbuf *mbuf = given_to(0);
	rte_pktmbuf_free(mbuf ? mbuf : given_to(1));
	close(fd);
}

int main(void)
{
#define OPENED(test) cmocka_unit_test_setup_teardown(test, up, down)
	const struct CMUnitTest tests[] = {
		OPENED(a_datagram_gets_its_headers_back),
		OPENED(the_owner_of_a_port_gets_it),
		OPENED(workers_read_a_local_client_and_count_the_kernels_drops),
		OPENED(what_is_not_the_relays_stays_with_its_program),
		OPENED(longer_ones_are_dropped_and_counted),
		OPENED(memory_is_bounded),
		OPENED(one_network_gets_a_quarter),
		OPENED(a_worker_has_a_flow_until_it_is_idle),
		OPENED(a_first_nat_rule_brings_flows_back_to_main),
		OPENED(a_full_table_keeps_its_flows_and_main_serves_new_ones),
		OPENED(the_way_back),
		OPENED(nothing_stays_in_free_buffers),
		OPENED(a_door_that_does_not_open_says_why),
		OPENED(opens_when_every_local_port_is_reserved),
	};
	return cmocka_run_group_tests(tests, network_make, NULL);
}
