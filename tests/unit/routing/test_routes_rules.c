// SPDX-License-Identifier: BSD-3-Clause
// Rules that choose routing tables, as `ip rule` sets them: which are about the relay's packets,
// and where they lead them.
#include "controlplane/routing/routes_rules.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdalign.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static alignas(NLMSG_ALIGNTO) uint8_t buffer[512];

static struct net_address address(const char *text)
{
	struct net_address out;
	assert_int_equal(net_address_parse(text, &out), 0);
	return out;
}

static struct nlmsghdr *rule(uint32_t priority, uint32_t table, const char *from)
{
	struct fib_rule_hdr head = {.family = AF_INET,
		.src_len = from ? 32 : 0,
		.table = table < 256 ? (uint8_t)table : RT_TABLE_COMPAT,
		.action = FR_ACT_TO_TBL};
	memset(buffer, 0, sizeof(buffer));
	struct nlmsghdr *out = mnl_nlmsg_put_header(buffer);
	out->nlmsg_type = RTM_NEWRULE;
	memcpy(mnl_nlmsg_put_extra_header(out, sizeof(head)), &head, sizeof(head));
	mnl_attr_put_u32(out, FRA_TABLE, table);
	mnl_attr_put_u32(out, FRA_SUPPRESS_PREFIXLEN, UINT32_MAX); // as the kernel tells "none"
	mnl_attr_put_u32(out, FRA_PRIORITY, priority);
	if (from) {
		struct net_address source = address(from);
		mnl_attr_put(out, FRA_SRC, 4, source.bytes);
	}
	return out;
}

static struct fib_rule_hdr *head_of(struct nlmsghdr *message)
{
	return mnl_nlmsg_get_payload(message);
}

static struct routes_rules rules;

static int take(const struct nlmsghdr *message)
{
	struct routes_rule decoded;
	int rc = routes_rule_decode(message, &decoded);
	if (rc == 1)
		routes_rules_add(&rules, &decoded);
	return rc;
}

static void expect(uint32_t table, uint32_t other)
{
	const struct net_address listen = address("192.0.2.1");
	assert_int_equal(take(rule(32766, RT_TABLE_MAIN, NULL)), 1);
	routes_rules_listen(&rules, &listen, 1);
	assert_int_equal(rules.lookups[0].table, table);
	assert_int_equal(rules.lookups[0].other, other != 0);
	assert_int_equal(rules.lookups[0].other_priority, other);
	routes_rules_free(&rules);
}

static void test_from_an_address(void **state)
{
	(void)state;
	take(rule(0, RT_TABLE_LOCAL, NULL));
	take(rule(100, 1000, "192.0.2.1"));
	expect(1000, 0);
	take(rule(100, 1000, "192.0.2.2"));
	expect(0, 0);
	take(rule(52, 52, NULL)); // "from all", behind which there is nothing but main
	expect(52, 0);
	take(rule(90, RT_TABLE_MAIN, "192.0.2.1"));
	take(rule(100, 1000, "192.0.2.1"));
	expect(0, 0);
	take(rule(90, 90, "192.0.2.1"));
	take(rule(100, 100, "192.0.2.1"));
	expect(90, 100);
}

static void test_rules_about_others(void **state)
{
	(void)state;
	struct nlmsghdr *one = rule(10, 100, NULL);
	mnl_attr_put_strz(one, FRA_IIFNAME, "eth0");
	assert_int_equal(take(one), 0);
	one = rule(10, 100, NULL);
	mnl_attr_put_strz(one, FRA_OIFNAME, "eth0");
	assert_int_equal(take(one), 0);
	one = rule(10, 100, NULL);
	mnl_attr_put_u8(one, FRA_IP_PROTO, IPPROTO_TCP);
	assert_int_equal(take(one), 0);
	one = rule(10, 100, NULL);
	mnl_attr_put_u32(one, FRA_FWMARK, 0x80000);
	mnl_attr_put_u32(one, FRA_FWMASK, 0xff0000);
	assert_int_equal(take(one), 0);
	one = rule(10, 100, NULL);
	mnl_attr_put_u8(one, FRA_L3MDEV, 1);
	assert_int_equal(take(one), 0);
	expect(0, 0);
	one = rule(10, 100, NULL);
	mnl_attr_put_strz(one, FRA_IIFNAME, "lo"); // what this machine sends
	assert_int_equal(take(one), 1);
	expect(100, 0);
}

// The two that wg-quick sets for a tunnel that takes everything.
static void test_tunnel_for_everything(void **state)
{
	(void)state;
	struct nlmsghdr *one = rule(32764, RT_TABLE_MAIN, NULL);
	mnl_attr_put_u32(one, FRA_SUPPRESS_PREFIXLEN, 0);
	assert_int_equal(take(one), 1);
	one = rule(32765, 51820, NULL);
	head_of(one)->flags = FIB_RULE_INVERT;
	mnl_attr_put_u32(one, FRA_FWMARK, 51820);
	assert_int_equal(take(one), 1);
	expect(0, 32764);
	one = rule(32765, 51820, NULL);
	head_of(one)->flags = FIB_RULE_INVERT;
	mnl_attr_put_u32(one, FRA_FWMARK, 51820);
	assert_int_equal(take(one), 1);
	expect(51820, 0);
}

static void test_rules_that_cannot_be_followed(void **state)
{
	(void)state;
	const struct net_address to = address("203.0.113.0");
	struct nlmsghdr *one = rule(7, 100, NULL);
	head_of(one)->dst_len = 24;
	mnl_attr_put(one, FRA_DST, 4, to.bytes);
	assert_int_equal(take(one), 1);
	expect(0, 7);
	one = rule(8, 0, "192.0.2.1");
	head_of(one)->action = FR_ACT_PROHIBIT;
	assert_int_equal(take(one), 1);
	expect(0, 8);
	one = rule(9, 100, "192.0.2.9");
	head_of(one)->flags = FIB_RULE_INVERT; // all but one address
	assert_int_equal(take(one), 1);
	expect(0, 9);
}

static void test_a_selector_of_a_newer_kernel(void **state)
{
	(void)state;
	struct nlmsghdr *one = rule(7, 100, NULL);
	mnl_attr_put_u8(one, FRA_MAX + 100, 46);
	assert_int_equal(take(one), 1);
	expect(0, 7);
	one = rule(7, 100, NULL);
	mnl_attr_put_u8(one, FRA_PROTOCOL, RTPROT_STATIC); // who has made the rule
	assert_int_equal(take(one), 1);
	expect(100, 0);
}

static void test_tables_behind_main(void **state)
{
	(void)state;
	static const uint32_t order[] = {
		100, RT_TABLE_MAIN, 201, 100, RT_TABLE_MAIN, 202, 201, 203, 204, 205};
	const struct net_address listen[] = {address("192.0.2.9"), address("192.0.2.1")};
	uint8_t tables[API_TABLES];
	for (uint32_t i = 0; i < sizeof(order) / sizeof(*order); i++)
		take(rule(10 + i, order[i], order[i] == RT_TABLE_MAIN ? NULL : "192.0.2.1"));
	routes_rules_listen(&rules, listen, 2);
	for (uint32_t k = 1; k <= API_TABLES_BEHIND; k++) {
		assert_int_equal(routes_rules_tables(&rules, 200 + k, NET_IPV4, NULL, tables), 1);
		assert_int_equal(tables[0], 2 + k * API_TABLES_EACH);
	}
	assert_int_equal(routes_rules_tables(&rules, 205, NET_IPV4, NULL, tables), 0);
	assert_int_equal(rules.lookups[1].other_priority, 19);
	assert_false(rules.lookups[0].other);
	routes_rules_free(&rules);
}

static void test_malformed(void **state)
{
	(void)state;
	struct nlmsghdr *one = rule(9, 100, "192.0.2.9");
	head_of(one)->src_len = 33;
	assert_int_equal(take(one), -EBADMSG);
	head_of(one)->src_len = 32;
	for (uint32_t length = sizeof(*one); length < one->nlmsg_len; length++) {
		struct nlmsghdr *cut = malloc(length); // its end is watched by the sanitizer
		struct routes_rule ignored;
		assert_non_null(cut);
		memcpy(cut, one, length);
		cut->nlmsg_len = length;
		int rc = routes_rule_decode(cut, &ignored);
		assert_true(rc == 0 || rc == 1 || rc == -EBADMSG);
		free(cut);
	}
	mnl_attr_put_u16(one, FRA_PRIORITY, 1);
	assert_int_equal(take(one), -EBADMSG);
	head_of(one)->family = AF_UNIX;
	assert_int_equal(take(one), 0);
	routes_rules_free(&rules);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_from_an_address),
		cmocka_unit_test(test_rules_about_others),
		cmocka_unit_test(test_tunnel_for_everything),
		cmocka_unit_test(test_rules_that_cannot_be_followed),
		cmocka_unit_test(test_a_selector_of_a_newer_kernel),
		cmocka_unit_test(test_tables_behind_main),
		cmocka_unit_test(test_malformed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
