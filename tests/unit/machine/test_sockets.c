// SPDX-License-Identifier: BSD-3-Clause
// Lines of /proc/net/udp and /proc/net/udp6, as the kernel writes them on a little-endian machine,
// and this process's own sockets.
#include "controlplane/machine/sockets.h"
#include "lib/net/address_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REST " 00000000:00000000 00:00000000 00000000     0        0 133492 2 0000000000000000 0\n"

static void lines_of_the_kernel(void **state)
{
	(void)state;
	static const struct {
		const char *line, *expected; // NULL: of no interest
	} cases[] = {
		{" 3676: 0100007F:0D97 00000000:0000 07" REST, "127.0.0.1:3479"},
		{"   12: 00000000:CA6C 00000000:0000 07" REST, "0.0.0.0:51820"},
		{" 3675: 00000000000000000000000001000000:0D96 "
		 "00000000000000000000000000000000:0000 07" REST,
			"[::1]:3478"},
		{" 3675: B80D01200000000000000000090B0A00:0D96 "
		 "00000000000000000000000000000000:0000 07" REST,
			"[2001:db8::a:b09]:3478"},
		// A socket of IPv6 with an address of IPv4.
		{"    1: 0000000000000000FFFF00000100007F:0D96 "
		 "00000000000000000000000000000000:0000 07" REST,
			"127.0.0.1:3478"},
		{"    1: 0100007F:0D97 0200007F:0035 01" REST, NULL}, // connected
		{"   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt\n",
			NULL},
		{"    1: 0100007F:0D97", NULL},
		{"    1: 0100007:0D97 00000000:0000 07" REST, NULL},
		{"    1: 000000000000000000000000010000000000:0D97 00000000:0000 07" REST, NULL},
		{"", NULL},
	};
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct net_endpoint socket;
		char text[NET_ENDPOINT_TEXT_SIZE];
		bool found = sockets_parse_line(cases[i].line, false, &socket);
		if (found != (cases[i].expected != NULL) ||
			(found && strcmp(net_endpoint_format(&socket, text), cases[i].expected)))
			fail_msg("%s: %s", cases[i].line, found ? text : "nothing");
	}
}

static void sockets_of_this_process(void **state)
{
	(void)state;
	struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(own);
	int fd = socket(AF_INET, SOCK_DGRAM, 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&own, size), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &size), 0);
	for (int open = 1; open >= 0; open--) {
		struct net_endpoint *sockets;
		size_t count;
		bool found = false;
		assert_int_equal(sockets_read(false, &sockets, &count), 0);
		for (size_t i = 0; i < count; i++)
			found |= sockets[i].port == ntohs(own.sin_port) &&
				 sockets[i].address.family == NET_IPV4 &&
				 memcmp(sockets[i].address.bytes, &own.sin_addr, 4) == 0;
		free(sockets);
		assert_int_equal(found, open);
		if (open)
			close(fd);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lines_of_the_kernel),
		cmocka_unit_test(sockets_of_this_process),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
