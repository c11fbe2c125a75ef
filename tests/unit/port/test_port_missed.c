// SPDX-License-Identifier: BSD-3-Clause
// A port on a kernel interface counts the frames that its NIC has missed. No veth misses any, so
// the test gives the kernel's answer.
//
// wrap: interface_link_ask
#include "lib/host/interface_link.h"
#include "dataplane/port/port.h"

#include <linux/rtnetlink.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static uint64_t missed;

int __wrap_interface_link_ask(
	const char *name, uint32_t index, struct interface_facts *out, uint32_t *master)
{
	const struct {
		struct nlmsghdr message;
		struct ifinfomsg link;
		struct nlattr attribute;
		struct rtnl_link_stats64 counters __attribute__((packed));
	} answer = {.message = {.nlmsg_len = sizeof(answer), .nlmsg_type = RTM_NEWLINK},
		.link = {.ifi_index = 2},
		.attribute = {sizeof(struct nlattr) + sizeof(answer.counters), IFLA_STATS64},
		.counters = {.rx_missed_errors = missed}};
	(void)index;
	assert_string_equal(name, "eth0");
	return interface_link_read(&answer, sizeof(answer), out, master);
}

static void missed_frames_add_up_across_a_reset_of_the_nic(void **state)
{
	static const struct config_port config = {.type = CONFIG_PORT_AF_XDP, .target = "eth0"};
	static struct port port;
	(void)state;
	port_init(&port, &config, 0, 1);
	port.started = true;
	port.nic_missed = 1000;
	missed = 1030;
	assert_int_equal(port_ring_drops(&port), 30);
	assert_int_equal(port_ring_drops(&port), 30);
	missed = 5;
	assert_int_equal(port_ring_drops(&port), 35);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(missed_frames_add_up_across_a_reset_of_the_nic),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
