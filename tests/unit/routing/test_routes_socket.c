// SPDX-License-Identifier: BSD-3-Clause
// The netlink socket of the control plane beside a kernel that is played here: what is read again
// after an error, what is taken for a part of it, and which neighbours the kernel is asked for when
// strangers want many.
//
// wrap: socket
// wrap: bind
// wrap: getsockname
// wrap: setsockopt
// wrap: sendto
// wrap: recvmsg
#include "controlplane/routing/routes.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/if.h>
#include <linux/if_arp.h>
#include <linux/rtnetlink.h>
#include <setjmp.h>
#include <stdalign.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { PORT = 2, SECONDS = 10, OUR_PID = 4711, OTHER_PID = 815 };

static struct {
	int ours;  // the end that the kernel writes to
	int error; // that the next reading ends with; 0: none
	unsigned dumps, resolved;
	struct net_address asked; // last
	bool replaces;            // another program replaces the route while it is read
} kernel;

// ---- the kernel ----

static void answer(const void *message, size_t size)
{
	assert_int_equal(send(kernel.ours, message, size, 0), size);
}

static void tell_route(const char *gateway, uint16_t flags, uint32_t pid, uint32_t sequence)
{
	alignas(NLMSG_ALIGNTO) uint8_t buffer[256] = {0};
	struct nlmsghdr *out = mnl_nlmsg_put_header(buffer);
	out->nlmsg_type = RTM_NEWROUTE;
	out->nlmsg_flags = flags;
	out->nlmsg_pid = pid;
	out->nlmsg_seq = sequence;
	struct rtmsg *info = mnl_nlmsg_put_extra_header(out, sizeof(*info));
	*info = (struct rtmsg){
		.rtm_family = AF_INET, .rtm_table = RT_TABLE_MAIN, .rtm_type = RTN_UNICAST};
	struct net_address address;
	assert_int_equal(net_address_parse(gateway, &address), 0);
	mnl_attr_put_u32(out, RTA_OIF, PORT);
	mnl_attr_put(out, RTA_GATEWAY, 4, address.bytes);
	answer(buffer, out->nlmsg_len);
}

static void report_route(const char *gateway)
{
	tell_route(gateway, NLM_F_CREATE | NLM_F_EXCL, 0, 0);
}

static void answer_dump(const struct nlmsghdr *request)
{
	alignas(NLMSG_ALIGNTO) uint8_t buffer[256] = {0};
	struct nlmsghdr *out = mnl_nlmsg_put_header(buffer);
	out->nlmsg_seq = request->nlmsg_seq;
	out->nlmsg_pid = OUR_PID;
	out->nlmsg_flags = NLM_F_MULTI;
	if (request->nlmsg_type == RTM_GETLINK) {
		out->nlmsg_type = RTM_NEWLINK;
		struct ifinfomsg *info = mnl_nlmsg_put_extra_header(out, sizeof(*info));
		info->ifi_type = ARPHRD_ETHER;
		info->ifi_index = PORT;
		info->ifi_flags = IFF_UP | IFF_RUNNING;
		mnl_attr_put_strz(out, IFLA_IFNAME, "r0");
		answer(buffer, out->nlmsg_len);
		memset(buffer, 0, sizeof(buffer));
		mnl_nlmsg_put_header(buffer);
		out->nlmsg_seq = request->nlmsg_seq;
		out->nlmsg_pid = OUR_PID;
	}
	const struct rtmsg *wanted = mnl_nlmsg_get_payload(request);
	if (kernel.replaces && request->nlmsg_type == RTM_GETROUTE &&
		wanted->rtm_family == AF_INET) {
		tell_route("192.0.2.1", NLM_F_MULTI, OUR_PID, request->nlmsg_seq);
		tell_route("192.0.2.2", NLM_F_REPLACE, OTHER_PID, request->nlmsg_seq);
	}
	out->nlmsg_type = NLMSG_DONE;
	memset(mnl_nlmsg_put_extra_header(out, sizeof(int)), 0, sizeof(int));
	answer(buffer, out->nlmsg_len);
}

int __wrap_socket(int domain, int type, int protocol);
int __wrap_socket(int domain, int type, int protocol)
{
	int ends[2];
	assert_int_equal(domain, AF_NETLINK);
	(void)type;
	(void)protocol;
	assert_int_equal(
		socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
	kernel.ours = ends[1];
	return ends[0];
}

int __wrap_bind(int fd, const struct sockaddr *address, socklen_t size);
int __wrap_bind(int fd, const struct sockaddr *address, socklen_t size)
{
	(void)fd;
	(void)address;
	(void)size;
	return 0;
}

int __wrap_getsockname(int fd, struct sockaddr *address, socklen_t *size);
int __wrap_getsockname(int fd, struct sockaddr *address, socklen_t *size)
{
	(void)fd;
	const struct sockaddr_nl ours = {.nl_family = AF_NETLINK, .nl_pid = OUR_PID};
	assert_true(*size >= sizeof(ours));
	memcpy(address, &ours, sizeof(ours));
	*size = sizeof(ours);
	return 0;
}

int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t size);
int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
	(void)fd;
	(void)level;
	(void)name;
	(void)value;
	(void)size;
	return 0;
}

ssize_t __wrap_sendto(int fd, const void *data, size_t size, int flags,
	const struct sockaddr *address, socklen_t address_size);
ssize_t __wrap_sendto(int fd, const void *data, size_t size, int flags,
	const struct sockaddr *address, socklen_t address_size)
{
	const struct nlmsghdr *request = data;
	(void)fd;
	(void)flags;
	(void)address;
	(void)address_size;
	if (request->nlmsg_type == RTM_NEWNEIGH) {
		const uint8_t *target = (const uint8_t *)data + NLMSG_HDRLEN +
					sizeof(struct ndmsg) + sizeof(struct nlattr);
		kernel.resolved++;
		kernel.asked = net_address_v4(target);
	} else {
		assert_true(request->nlmsg_flags & NLM_F_DUMP);
		kernel.dumps++;
		answer_dump(request);
	}
	return (ssize_t)size;
}

ssize_t __real_recvmsg(int fd, struct msghdr *header, int flags);
ssize_t __wrap_recvmsg(int fd, struct msghdr *header, int flags);
ssize_t __wrap_recvmsg(int fd, struct msghdr *header, int flags)
{
	if (!kernel.error)
		return __real_recvmsg(fd, header, flags);
	errno = kernel.error;
	kernel.error = 0;
	return -1;
}

// ---- the control plane around it ----

struct fixture {
	uv_loop_t loop;
	uv_timer_t deadline;
	struct routes *routes;
	unsigned synced;
	uint32_t last_id;
	unsigned sets;              // of routes
	struct net_address gateway; // of the last one
};

static uint32_t emit(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct fixture *fixture = context;
	(void)size;
	if (type == API_ROUTE_SET) {
		fixture->sets++;
		fixture->gateway = ((const struct api_route *)payload)->hops[0].gateway;
	}
	return ++fixture->last_id;
}

static void synced(void *context)
{
	((struct fixture *)context)->synced++;
}

static void addresses(void *context, const struct net_address *list, size_t count)
{
	(void)context;
	(void)list;
	(void)count;
}

static void too_late(uv_timer_t *timer)
{
	(void)timer;
	fail_msg("waited %d s", SECONDS);
}

static void run_until(struct fixture *fixture, const unsigned *value, unsigned wanted)
{
	uv_timer_start(&fixture->deadline, too_late, SECONDS * 1000, 0);
	while (*value < wanted)
		uv_run(&fixture->loop, UV_RUN_ONCE);
	uv_timer_stop(&fixture->deadline);
}

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	assert_non_null(fixture);
	memset(&kernel, 0, sizeof(kernel));
	const struct routes_owner owner = {
		.context = fixture, .emit = emit, .synced = synced, .addresses = addresses};
	uv_loop_init(&fixture->loop);
	uv_timer_init(&fixture->loop, &fixture->deadline);
	assert_int_equal(routes_open(&fixture->loop, &owner, &fixture->routes), 0);
	routes_attach(fixture->routes, &(const char[ROUTES_NAME_SIZE]){"r0"}, 1);
	run_until(fixture, &fixture->synced, 1);
	assert_int_equal(kernel.dumps, ROUTES_DUMPS);
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;
	routes_close(fixture->routes);
	uv_close((uv_handle_t *)&fixture->deadline, NULL);
	uv_run(&fixture->loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&fixture->loop), 0);
	close(kernel.ours);
	free(fixture);
	return 0;
}

static void test_any_error_reads_all_again(void **state)
{
	struct fixture *fixture = *state;
	static const int errors[] = {ENOBUFS, ENOMEM, EIO, EFAULT};
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
		kernel.dumps = 0;
		kernel.error = errors[i];
		report_route("192.0.2.1");
		run_until(fixture, &kernel.dumps, ROUTES_DUMPS);
	}
	assert_int_equal(routes_counters(fixture->routes)->overruns, 4);
}

// Routing daemons count their requests from 1, too.
static void test_a_change_with_the_number_of_a_dump(void **state)
{
	struct fixture *fixture = *state;
	struct net_address gateway;
	report_route("192.0.2.1");
	run_until(fixture, &fixture->sets, 1);
	kernel.replaces = true;
	kernel.error = ENOBUFS; // all is read again
	report_route("192.0.2.1");
	run_until(fixture, &fixture->sets, 2);
	assert_int_equal(net_address_parse("192.0.2.2", &gateway), 0);
	assert_true(net_address_equal(&fixture->gateway, &gateway));
}

static void test_an_interrupted_call_is_no_error(void **state)
{
	struct fixture *fixture = *state;
	kernel.dumps = 0;
	kernel.error = EINTR;
	report_route("192.0.2.1");
	run_until(fixture, &fixture->sets, 1);
	assert_int_equal(routes_counters(fixture->routes)->overruns, 0);
	assert_int_equal(kernel.dumps, 0);
}

static struct api_neighbour_wanted wanted(unsigned host)
{
	const uint8_t bytes[4] = {10, 0, (uint8_t)(host >> 8), (uint8_t)host};
	return (struct api_neighbour_wanted){PORT, net_address_v4(bytes)};
}

static void test_strangers_delay_no_gateway_and_no_newcomer(void **state)
{
	struct fixture *fixture = *state;
	report_route("192.0.2.1");
	run_until(fixture, &fixture->sets, 1);
	// The first reason to ask is the route itself.
	run_until(fixture, &kernel.resolved, 1);
	// Dead addresses of one client take all that there is for new ones.
	for (unsigned host = 1; host <= 2000; host++) {
		struct api_neighbour_wanted dead = wanted(host);
		routes_neighbour_wanted(fixture->routes, &dead);
	}
	assert_true(routes_counters(fixture->routes)->wanted_limited >= 1000);
	struct api_neighbour_wanted gateway = {.ifindex = PORT};
	assert_int_equal(net_address_parse("192.0.2.1", &gateway.address), 0);
	unsigned before = kernel.resolved;
	routes_neighbour_wanted(fixture->routes, &gateway);
	assert_int_equal(kernel.resolved, before + 1);
	assert_true(net_address_equal(&kernel.asked, &gateway.address));
	// Once a second is enough.
	routes_neighbour_wanted(fixture->routes, &gateway);
	assert_int_equal(kernel.resolved, before + 1);
}

static void test_dead_addresses_leave_room_for_new_ones(void **state)
{
	struct fixture *fixture = *state;
	// Two seconds of a client that goes on sending to 150 dead addresses.
	uint64_t end = uv_hrtime() + 2100000000u;
	while (uv_hrtime() < end) {
		for (unsigned host = 1; host <= 150; host++) {
			struct api_neighbour_wanted dead = wanted(host);
			routes_neighbour_wanted(fixture->routes, &dead);
		}
		usleep(10000);
	}
	unsigned before = kernel.resolved;
	for (unsigned host = 1001; host <= 1150; host++) {
		struct api_neighbour_wanted fresh = wanted(host);
		routes_neighbour_wanted(fixture->routes, &fresh);
	}
	assert_int_equal(kernel.resolved, before + 150);
}

static void test_refused_route_is_sent_again(void **state)
{
	struct fixture *fixture = *state;
	report_route("192.0.2.1");
	run_until(fixture, &fixture->sets, 1);
	struct routes_mirror_counts counts;
	routes_answered(fixture->routes, fixture->last_id, -ENOSPC);
	routes_count(fixture->routes, &counts);
	assert_int_equal(counts.refused, 1);
	assert_int_equal(counts.prefixes, 0);
	run_until(fixture, &fixture->sets, 2);
	routes_answered(fixture->routes, fixture->last_id, 0);
	routes_count(fixture->routes, &counts);
	assert_int_equal(counts.refused, 0);
	assert_int_equal(counts.prefixes, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
		TEST(test_any_error_reads_all_again),
		TEST(test_a_change_with_the_number_of_a_dump),
		TEST(test_an_interrupted_call_is_no_error),
		TEST(test_strangers_delay_no_gateway_and_no_newcomer),
		TEST(test_dead_addresses_leave_room_for_new_ones),
		TEST(test_refused_route_is_sent_again),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
