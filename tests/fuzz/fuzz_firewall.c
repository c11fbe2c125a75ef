// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the kernel's answers about chains, rules, sets and their elements. The input is a
// series of netlink messages, as a dump has them. Held: the judgement ends, is the same each time,
// and its text is one printable line.
//
// topic: machine
// wrap: netlink_ask
#include "controlplane/machine/firewall.h"
#include "controlplane/machine/netlink.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static const uint8_t *input;
static size_t input_size;

int __wrap_netlink_ask(int protocol, struct nlmsghdr *request, mnl_cb_t each, void *context);

// Answers NFT_MSG_GETx with the messages of type NFT_MSG_NEWx, which precedes it.
int __wrap_netlink_ask(int, struct nlmsghdr *request, mnl_cb_t each, void *context)
{
	struct nlmsghdr head;
	int result = MNL_CB_OK;

	for (size_t at = 0; result > 0 && at + sizeof(head) <= input_size; at += head.nlmsg_len) {
		memcpy(&head, input + at, sizeof(head));
		if (head.nlmsg_len < sizeof(head) || head.nlmsg_len > input_size - at)
			break;
		if (head.nlmsg_type + 1 != request->nlmsg_type)
			continue;
		struct nlmsghdr *message = malloc(head.nlmsg_len);
		if (!message)
			abort();
		result = each(memcpy(message, input + at, head.nlmsg_len), context);
		free(message);
	}
	return result < 0 ? -1 : 0;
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
