// SPDX-License-Identifier: BSD-3-Clause
// The kernel's list of UDP sockets, with sockets of this process.
#include "controlplane/machine/sockets.h"
#include "lib/host/sink_owner.h"
#include "lib/net/address_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool is_listed(const char *address, uint16_t port, bool connected_too)
{
	struct net_endpoint *sockets, wanted = {.port = port};
	size_t count;
	bool found = false;

	assert_int_equal(net_address_parse(address, &wanted.address), 0);
	assert_int_equal(sockets_read(connected_too, &sockets, &count), 0);
	for (size_t i = 0; i < count; i++)
		found |= net_endpoint_equal(&sockets[i], &wanted);
	free(sockets);
	return found;
}

static void sockets_of_this_process(void **)
{
	struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(own);
	const int fd = socket(AF_INET, SOCK_DGRAM, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&own, size), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &size), 0);
	const uint16_t port = ntohs(own.sin_port);
	assert_true(is_listed("127.0.0.1", port, false));
	assert_int_equal(connect(fd, (struct sockaddr *)&own, size), 0);
	assert_false(is_listed("127.0.0.1", port, false));
	assert_true(is_listed("127.0.0.1", port, true));
	own.sin_port = htons(HOLD_REMOTE_PORT);
	assert_int_equal(connect(fd, (struct sockaddr *)&own, size), 0);
	assert_false(is_listed("127.0.0.1", port, true));
	close(fd);
}

static void sockets_of_ipv6(void **)
{
	static const char *const cases[][2] = {{"::", "::"}, {"::ffff:127.0.0.1", "127.0.0.1"}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct sockaddr_in6 own = {.sin6_family = AF_INET6};
		socklen_t size = sizeof(own);
		const int fd = socket(AF_INET6, SOCK_DGRAM, 0);
		assert_int_equal(inet_pton(AF_INET6, cases[i][0], &own.sin6_addr), 1);
		assert_int_equal(bind(fd, (struct sockaddr *)&own, size), 0);
		assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &size), 0);
		assert_true(is_listed(cases[i][1], ntohs(own.sin6_port), false));
		close(fd);
		assert_false(is_listed(cases[i][1], ntohs(own.sin6_port), false));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sockets_of_this_process),
		cmocka_unit_test(sockets_of_ipv6),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
