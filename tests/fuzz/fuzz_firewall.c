// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the kernel's answers about chains, rules, sets and their elements. The input is a
// series of netlink messages, as a dump has them. A message whose type is a family holds a table of
// iptables-legacy: its ipt_getinfo, then its entries. Held: the judgement ends, is the same each
// time, and its text is one printable line. Each translated message consists of whole attributes.
//
// topic: machine
// wrap: netlink_ask xtables_read
#include "controlplane/machine/firewall.h"
#include "controlplane/machine/netlink.h"
#include "controlplane/machine/xtables.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include <linux/netfilter/nfnetlink.h>

static const uint8_t *input;
static size_t input_size;

static int each_of_type(int type, mnl_cb_t each, void *context)
{
	struct nlmsghdr head;
	int result = MNL_CB_OK;

	for (size_t at = 0; result > 0 && at + sizeof(head) <= input_size; at += head.nlmsg_len) {
		memcpy(&head, input + at, sizeof(head));
		if (head.nlmsg_len < sizeof(head) || head.nlmsg_len > input_size - at)
			break;
		if (head.nlmsg_type != type)
			continue;
		struct nlmsghdr *message = malloc(head.nlmsg_len);
		if (!message)
			abort();
		result = each(memcpy(message, input + at, head.nlmsg_len), context);
		free(message);
	}
	return result < 0 ? -1 : 0;
}

int __wrap_netlink_ask(int protocol, struct nlmsghdr *request, mnl_cb_t each, void *context);

// Answers NFT_MSG_GETx with the messages of type NFT_MSG_NEWx, which precedes it.
int __wrap_netlink_ask(int, struct nlmsghdr *request, mnl_cb_t each, void *context)
{
	return each_of_type(request->nlmsg_type - 1, each, context);
}

struct reader {
	mnl_cb_t each;
	void *context;
};

static int take_translated(const struct nlmsghdr *message, void *context)
{
	const struct reader *reader = context;
	const uint8_t *at = mnl_nlmsg_get_payload_offset(message, sizeof(struct nfgenmsg));
	size_t left = mnl_nlmsg_get_payload_len(message) - sizeof(struct nfgenmsg);
	struct attribute attribute;
	unsigned count = 0;

	while (attribute_take(&at, &left, &attribute))
		count++;
	if (left || count < 3) // the table, the chain, and the expressions or the hook
		abort();
	return reader->each(message, reader->context);
}

static int take_table(const struct nlmsghdr *message, void *reader)
{
	const uint8_t *payload = mnl_nlmsg_get_payload(message);
	const size_t size = mnl_nlmsg_get_payload_len(message);
	struct xtables_table table = {.family = (uint8_t)message->nlmsg_type};

	if (size < sizeof(table.info))
		return MNL_CB_OK;
	memcpy(&table.info, payload, sizeof(table.info));
	table.info.size = (unsigned)(size - sizeof(table.info));
	table.entries = payload + sizeof(table.info);
	return xtables_translate(&table, take_translated, reader) ? MNL_CB_ERROR : MNL_CB_OK;
}

int __wrap_xtables_read(uint8_t family, mnl_cb_t each, void *context);

int __wrap_xtables_read(uint8_t family, mnl_cb_t each, void *context)
{
	struct reader reader = {each, context};

	return each_of_type(family, take_table, &reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct net_address addresses[] = {{.bytes = {11, 0, 0, 1}, .family = NET_IPV4},
		{.bytes = {0x2a}, .family = NET_IPV6}};
	struct machine machine = {};
	struct firewall_subject subject = firewall_subject_of(&machine, nullptr);

	input = data;
	input_size = size;
	subject.addresses = addresses;
	subject.address_count = 2;
	ruleset_read(&machine.ruleset);
	const struct firewall_finding finding = firewall_judge(&machine, &subject);
	const struct firewall_finding again = firewall_judge(&machine, &subject);
	if (again.effect != finding.effect || strcmp(again.text, finding.text) != 0 ||
		firewall_needs_sockets(&finding) != (finding.text[0] != '\0'))
		abort();
	for (const char *at = finding.text; *at; at++)
		if (!isprint((unsigned char)*at))
			abort();
	ruleset_forget(&machine.ruleset);
	return 0;
}
