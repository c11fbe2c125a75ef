// SPDX-License-Identifier: BSD-3-Clause
// See ruleset.h.
#include "controlplane/machine/ruleset.h"

#include "controlplane/machine/netlink.h"
#include "controlplane/machine/xtables.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdlib.h>

constexpr size_t SETS_MAX = 1024; // whose elements are read

uint32_t ruleset_number(struct attribute list, uint16_t type)
{
	const struct attribute found = attribute_find(list, type);
	return ntohl(attribute_number(&found));
}

bool ruleset_has(struct attribute list, uint16_t type)
{
	return attribute_find(list, type).length > 0;
}

bool ruleset_is(struct attribute attribute, const char *text)
{
	return attribute.length == strlen(text) + 1 &&
	       memcmp(attribute.data, text, attribute.length) == 0;
}

static int compare_names(struct attribute a, struct attribute b)
{
	if (a.length != b.length)
		return a.length < b.length ? -1 : 1;
	return a.length ? memcmp(a.data, b.data, a.length) : 0;
}

static int compare_items(const void *left, const void *right)
{
	const struct ruleset_item *a = left, *b = right;
	int order = a->family - b->family;

	if (order == 0)
		order = a->is_legacy - b->is_legacy;
	if (order == 0)
		order = compare_names(a->table, b->table);
	if (order == 0)
		order = compare_names(a->name, b->name);
	return order ? order : (a->order > b->order) - (a->order < b->order);
}

static size_t count_before(const struct ruleset_list *list, const struct ruleset_item *key)
{
	size_t low = 0, high = list->count;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;
		if (compare_items(&list->items[middle], key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct ruleset_item *ruleset_find(const struct ruleset_list *list,
	const struct ruleset_item *beside, struct attribute name, size_t *count)
{
	struct ruleset_item key = *beside;

	key.name = name;
	key.order = 0;
	const size_t first = count_before(list, &key);
	key.order = SIZE_MAX;
	*count = count_before(list, &key) - first;
	return *count ? &list->items[first] : nullptr;
}

// ---- reading ----

struct dump {
	struct ruleset_list *list;
	uint16_t name_type;
	size_t limit; // of list->count
	bool of_elements, is_legacy;
};

static_assert((int)NFTA_CHAIN_TABLE == 1 && (int)NFTA_RULE_TABLE == 1 && (int)NFTA_SET_TABLE == 1 &&
	      (int)NFTA_SET_ELEM_LIST_TABLE == 1);

static int take_item(const struct nlmsghdr *message, void *context)
{
	const struct dump *dump = context;
	struct ruleset_list *list = dump->list;
	const struct nfgenmsg *head = mnl_nlmsg_get_payload(message);

	if (mnl_nlmsg_get_payload_len(message) <= sizeof(*head))
		return MNL_CB_OK;
	const struct attribute given = {.data = (const uint8_t *)(head + 1),
		.length = mnl_nlmsg_get_payload_len(message) - sizeof(*head)};
	// The dump of a set's elements ends with a message that has none.
	if (dump->of_elements && list->count == dump->limit &&
		!ruleset_has(given, NFTA_SET_ELEM_LIST_ELEMENTS))
		return MNL_CB_OK;
	errno = E2BIG;
	if (list->count >= dump->limit)
		return MNL_CB_ERROR;
	if (list->count == list->room) {
		const size_t room = 2 * list->room + 16;
		struct ruleset_item *grown = reallocarray(list->items, room, sizeof(*grown));
		if (!grown)
			return MNL_CB_ERROR;
		list->items = grown;
		list->room = room;
	}
	uint8_t *copy = malloc(given.length);
	if (!copy)
		return MNL_CB_ERROR;
	memcpy(copy, given.data, given.length);
	const struct attribute all = {.data = copy, .length = given.length};
	list->items[list->count] = (struct ruleset_item){.family = head->nfgen_family,
		.is_legacy = dump->is_legacy,
		.table = attribute_find(all, NFTA_CHAIN_TABLE),
		.name = attribute_find(all, dump->name_type),
		.all = all,
		.order = list->count};
	list->count++;
	return MNL_CB_OK;
}

static void shorten(struct ruleset_list *list, size_t count)
{
	while (list->count > count)
		free((void *)(uintptr_t)list->items[--list->count].all.data);
}

// Appends the kernel's answer to the list, or nothing. `set` is only for NFT_MSG_GETSETELEM.
static int read_list(uint16_t type, const struct ruleset_item *set, struct dump dump)
{
	alignas(struct nlmsghdr) char buffer[128 + 2 * NFT_NAME_MAXLEN] = {};
	struct nlmsghdr *request = mnl_nlmsg_put_header(buffer);
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(request, sizeof(*head));
	const size_t before = dump.list->count;
	int result = -EINTR;

	request->nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | type;
	request->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	dump.of_elements = set != nullptr;
	head->nfgen_family = set ? set->family : NFPROTO_UNSPEC;
	if (set && !(mnl_attr_put_check(request, sizeof(buffer), NFTA_SET_ELEM_LIST_TABLE,
			     set->table.length, set->table.data) &&
			   mnl_attr_put_check(request, sizeof(buffer), NFTA_SET_ELEM_LIST_SET,
				   set->name.length, set->name.data)))
		return -EINVAL;
	for (unsigned try = 0; result == -EINTR && try < RULESET_TRIES; try++)
		if ((result = netlink_ask(NETLINK_NETFILTER, request, take_item, &dump)) != 0)
			shorten(dump.list, before);
	return result;
}

static int take_legacy(const struct nlmsghdr *message, void *context)
{
	struct ruleset *out = context;
	const bool is_rule = message->nlmsg_type == NFT_MSG_NEWRULE;
	struct dump dump = {.list = is_rule ? &out->rules : &out->chains,
		.name_type = is_rule ? (uint16_t)NFTA_RULE_CHAIN : (uint16_t)NFTA_CHAIN_NAME,
		.limit = RULESET_ITEMS_MAX,
		.is_legacy = true};

	return take_item(message, &dump);
}

// Appends all tables of the family, or none.
static void read_legacy(struct ruleset *out, uint8_t family)
{
	const size_t chains = out->chains.count, rules = out->rules.count;

	if (xtables_read(family, take_legacy, out) == 0)
		return;
	shorten(&out->chains, chains);
	shorten(&out->rules, rules);
	out->incomplete = true;
}

static void read_nf_tables(struct ruleset *out)
{
	const int result = read_list(NFT_MSG_GETCHAIN, nullptr,
		(struct dump){.list = &out->chains,
			.name_type = NFTA_CHAIN_NAME,
			.limit = RULESET_ITEMS_MAX});
	out->incomplete |= result == -E2BIG || result == -EINTR;
	if (out->chains.count == 0)
		return;
	out->incomplete |= read_list(NFT_MSG_GETRULE, nullptr,
				   (struct dump){.list = &out->rules,
					   .name_type = NFTA_RULE_CHAIN,
					   .limit = RULESET_ITEMS_MAX}) != 0;
	read_list(NFT_MSG_GETSET, nullptr,
		(struct dump){.list = &out->sets,
			.name_type = NFTA_SET_NAME,
			.limit = RULESET_ITEMS_MAX});
	// A set that needs several messages is a list of remote addresses, and its elements do not
	// matter.
	for (size_t i = 0; i < out->sets.count && i < SETS_MAX; i++)
		read_list(NFT_MSG_GETSETELEM, &out->sets.items[i],
			(struct dump){.list = &out->elements,
				.name_type = NFTA_SET_ELEM_LIST_SET,
				.limit = out->elements.count + 1});
}

static void sort(struct ruleset_list *list)
{
	if (list->count)
		qsort(list->items, list->count, sizeof(*list->items), compare_items);
}

void ruleset_read(struct ruleset *out)
{
	*out = (struct ruleset){};
	read_nf_tables(out);
	read_legacy(out, NFPROTO_IPV4);
	read_legacy(out, NFPROTO_IPV6);
	sort(&out->chains);
	sort(&out->rules);
	sort(&out->sets);
	sort(&out->elements);
}

void ruleset_forget(struct ruleset *ruleset)
{
	struct ruleset_list *lists[] = {
		&ruleset->chains, &ruleset->rules, &ruleset->sets, &ruleset->elements};

	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
		shorten(lists[i], 0);
		free(lists[i]->items);
	}
	*ruleset = (struct ruleset){};
}
