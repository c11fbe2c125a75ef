// SPDX-License-Identifier: BSD-3-Clause
// Writes a table of x_tables as iptables-nft writes the same rules; see xtables.h.
//
// A table is a series of entries. Each has a fixed header, then its matches, then one target.
// A base chain begins at its hook_entry, and its policy is the entry at its underflow. Another
// chain begins behind an entry whose target ERROR holds its name. A jump is an offset in the table.
#include "controlplane/machine/xtables.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter_ipv6/ip6_tables.h>

constexpr size_t MESSAGE_SIZE = 32768;
constexpr size_t MESSAGE_SPARE = 256; // for the attributes around an extension, and for a verdict

struct translation {
	const struct xtables_table *table;
	bool v4;
	char chain[XT_FUNCTION_MAXNAMELEN];
	struct nlmsghdr *message;
	size_t header_size;
	union {
		struct ipt_entry v4;
		struct ip6t_entry v6;
	} header; // of the current entry
};

#define ENTRY(t, member) ((t)->v4 ? (t)->header.v4.member : (t)->header.v6.member)
#define IP(t, member)    ((t)->v4 ? (t)->header.v4.ip.member : (t)->header.v6.ipv6.member)
#define ADDRESS(t, member)                                                                         \
	((t)->v4 ? (const void *)&(t)->header.v4.ip.member : &(t)->header.v6.ipv6.member)

static_assert(IPT_INV_VIA_IN == IP6T_INV_VIA_IN && IPT_INV_VIA_OUT == IP6T_INV_VIA_OUT &&
	      IPT_INV_SRCIP == IP6T_INV_SRCIP && IPT_INV_DSTIP == IP6T_INV_DSTIP);
static_assert((int)NFTA_MATCH_NAME == (int)NFTA_TARGET_NAME &&
	      (int)NFTA_MATCH_REV == (int)NFTA_TARGET_REV);

// ---- writing ----

static void put_number(struct nlmsghdr *message, uint16_t type, uint32_t number)
{
	mnl_attr_put_u32(message, type, htonl(number));
}

// The name may fill its array.
static void put_name(struct nlmsghdr *message, uint16_t type, const void *name, size_t size)
{
	char text[XT_TABLE_MAXNAMELEN + 1] = {};

	mnl_attr_put_strz(message, type, memcpy(text, name, size));
}

static void put_value(struct nlmsghdr *message, uint16_t type, const void *value, size_t size)
{
	struct nlattr *nest = mnl_attr_nest_start(message, type);

	mnl_attr_put(message, NFTA_DATA_VALUE, size, value);
	mnl_attr_nest_end(message, nest);
}

static void begin_message(struct translation *t, uint16_t type, uint16_t chain_attribute)
{
	mnl_nlmsg_put_header(t->message)->nlmsg_type = type;
	struct nfgenmsg *head = mnl_nlmsg_put_extra_header(t->message, sizeof(*head));
	head->nfgen_family = t->table->family;
	put_name(t->message, NFTA_CHAIN_TABLE, t->table->info.name, sizeof(t->table->info.name));
	put_name(t->message, chain_attribute, t->chain, sizeof(t->chain));
}

struct expression {
	struct nlattr *element, *data;
};

static struct expression begin_expression(struct nlmsghdr *message, const char *name)
{
	struct expression expression = {.element = mnl_attr_nest_start(message, NFTA_LIST_ELEM)};

	mnl_attr_put_strz(message, NFTA_EXPR_NAME, name);
	expression.data = mnl_attr_nest_start(message, NFTA_EXPR_DATA);
	return expression;
}

static void end_expression(struct nlmsghdr *message, struct expression expression)
{
	mnl_attr_nest_end(message, expression.data);
	mnl_attr_nest_end(message, expression.element);
}

// ---- an entry's header ----

// Compares some bits of a field: of a meta key, or of the IP header at an offset.
struct condition {
	bool is_meta;
	uint32_t field;
	const void *value, *mask;
	size_t size;
	bool inverted;
};

static void put_condition(struct nlmsghdr *message, const struct condition *condition)
{
	static const uint8_t zeros[NFT_REG_SIZE];
	const uint8_t *value = condition->value, *mask = condition->mask;
	uint8_t wanted[NFT_REG_SIZE];

	if (!condition->inverted && memcmp(mask, zeros, condition->size) == 0)
		return;
	struct expression expression =
		begin_expression(message, condition->is_meta ? "meta" : "payload");
	if (condition->is_meta) {
		put_number(message, NFTA_META_DREG, NFT_REG_1);
		put_number(message, NFTA_META_KEY, condition->field);
	} else {
		put_number(message, NFTA_PAYLOAD_DREG, NFT_REG_1);
		put_number(message, NFTA_PAYLOAD_BASE, NFT_PAYLOAD_NETWORK_HEADER);
		put_number(message, NFTA_PAYLOAD_OFFSET, condition->field);
		put_number(message, NFTA_PAYLOAD_LEN, (uint32_t)condition->size);
	}
	end_expression(message, expression);

	expression = begin_expression(message, "bitwise");
	put_number(message, NFTA_BITWISE_SREG, NFT_REG_1);
	put_number(message, NFTA_BITWISE_DREG, NFT_REG_1);
	put_value(message, NFTA_BITWISE_MASK, mask, condition->size);
	put_value(message, NFTA_BITWISE_XOR, zeros, condition->size);
	end_expression(message, expression);

	for (size_t i = 0; i < condition->size; i++)
		wanted[i] = value[i] & mask[i];
	expression = begin_expression(message, "cmp");
	put_number(message, NFTA_CMP_SREG, NFT_REG_1);
	put_number(message, NFTA_CMP_OP, condition->inverted ? NFT_CMP_NEQ : NFT_CMP_EQ);
	put_value(message, NFTA_CMP_DATA, wanted, condition->size);
	end_expression(message, expression);
}

static void put_header(const struct translation *t)
{
	static const uint8_t fragment_offset[] = {0x1f, 0xff}, zeros[2];
	const uint32_t size = t->v4 ? 4 : 16, source = t->v4 ? 12 : 8;
	const uint8_t inverted = IP(t, invflags);
	const uint8_t protocol = (uint8_t)IP(t, proto), protocol_mask = protocol ? 0xff : 0;
	const struct condition conditions[] = {
		{true, NFT_META_L4PROTO, &protocol, &protocol_mask, 1,
			protocol && inverted & XT_INV_PROTO},
		{true, NFT_META_IIFNAME, IP(t, iniface), IP(t, iniface_mask), IFNAMSIZ,
			inverted & IPT_INV_VIA_IN},
		{true, NFT_META_OIFNAME, IP(t, outiface), IP(t, outiface_mask), IFNAMSIZ,
			inverted & IPT_INV_VIA_OUT},
		{false, source, ADDRESS(t, src), ADDRESS(t, smsk), size, inverted & IPT_INV_SRCIP},
		{false, source + size, ADDRESS(t, dst), ADDRESS(t, dmsk), size,
			inverted & IPT_INV_DSTIP},
	};
	const struct condition fragment = {
		false, 6, zeros, fragment_offset, 2, !(inverted & IPT_INV_FRAG)};

	for (size_t i = 0; i < sizeof(conditions) / sizeof(*conditions); i++)
		put_condition(t->message, &conditions[i]);
	if (t->v4 && IP(t, flags) & IPT_F_FRAG)
		put_condition(t->message, &fragment);
}

// ---- matches and targets, which begin alike ----

// Copies bytes of the table. Returns false if they do not all lie before `end`.
static bool take(const struct translation *t, size_t at, size_t end, void *out, size_t size)
{
	if (end > t->table->info.size || at > end || size > end - at)
		return false;
	memcpy(out, t->table->entries + at, size);
	return true;
}

// Writes the matches, or the target, from `at` to `end`.
static bool put_extensions(const struct translation *t, const char *kind, size_t at, size_t end)
{
	for (struct xt_entry_match head; at < end; at += head.u.match_size) {
		if (!take(t, at, end, &head, sizeof(head)) || head.u.match_size < sizeof(head) ||
			head.u.match_size > end - at ||
			t->message->nlmsg_len + head.u.match_size > MESSAGE_SIZE - MESSAGE_SPARE)
			return false;
		const struct expression expression = begin_expression(t->message, kind);
		put_name(t->message, NFTA_MATCH_NAME, head.u.user.name, sizeof(head.u.user.name));
		put_number(t->message, NFTA_MATCH_REV, head.u.user.revision);
		mnl_attr_put(t->message, NFTA_MATCH_INFO, head.u.match_size - sizeof(head),
			t->table->entries + at + sizeof(head));
		end_expression(t->message, expression);
	}
	return true;
}

// Tells if an entry that names a chain ends at `end`, and copies the name.
static bool take_chain_name(
	const struct translation *t, size_t end, char out[static XT_FUNCTION_MAXNAMELEN])
{
	const size_t at = end - XT_ALIGN(sizeof(struct xt_error_target));
	char name[sizeof(XT_ERROR_TARGET)];

	return end >= XT_ALIGN(sizeof(struct xt_error_target)) &&
	       take(t, at + offsetof(struct xt_entry_target, u.user.name), end, name,
		       sizeof(name)) &&
	       memcmp(name, XT_ERROR_TARGET, sizeof(name)) == 0 &&
	       take(t, at + sizeof(struct xt_entry_target), end, out, XT_FUNCTION_MAXNAMELEN);
}

// A negative verdict is -1 - NF_ACCEPT or the like. Others are offsets.
static bool put_verdict(const struct translation *t, int verdict, size_t next)
{
	const bool is_goto = IP(t, flags) & (t->v4 ? IPT_F_GOTO : IP6T_F_GOTO);
	char chain[XT_FUNCTION_MAXNAMELEN] = {};
	int code = verdict == XT_RETURN ? NFT_RETURN : -1 - verdict;

	if (verdict >= 0) {
		if ((size_t)verdict == next) // the rule only counts
			return true;
		if (!take_chain_name(t, (size_t)verdict, chain))
			return false;
		code = is_goto ? NFT_GOTO : NFT_JUMP;
	}
	const struct expression expression = begin_expression(t->message, "immediate");
	struct nlattr *data = mnl_attr_nest_start(t->message, NFTA_IMMEDIATE_DATA);
	struct nlattr *nest = mnl_attr_nest_start(t->message, NFTA_DATA_VERDICT);
	put_number(t->message, NFTA_VERDICT_CODE, (uint32_t)code);
	put_name(t->message, NFTA_VERDICT_CHAIN, chain, sizeof(chain));
	mnl_attr_nest_end(t->message, nest);
	mnl_attr_nest_end(t->message, data);
	end_expression(t->message, expression);
	return true;
}

// ---- entries ----

// Returns the hook that has this offset, or NF_INET_NUMHOOKS.
static unsigned hook_at(const struct translation *t, const unsigned *offsets, size_t at)
{
	unsigned hook = 0;

	while (hook < NF_INET_NUMHOOKS &&
		!(t->table->info.valid_hooks >> hook & 1 && offsets[hook] == at))
		hook++;
	return hook;
}

static void put_base_chain(struct translation *t, unsigned hook, int verdict)
{
	begin_message(t, NFT_MSG_NEWCHAIN, NFTA_CHAIN_NAME);
	// Of the types, only "nat" matters, and the table of that name has it.
	put_name(t->message, NFTA_CHAIN_TYPE, t->table->info.name, sizeof(t->table->info.name));
	put_number(t->message, NFTA_CHAIN_POLICY, (uint32_t)(-1 - verdict));
	struct nlattr *nest = mnl_attr_nest_start(t->message, NFTA_CHAIN_HOOK);
	put_number(t->message, NFTA_HOOK_HOOKNUM, hook);
	mnl_attr_nest_end(t->message, nest);
}

// Writes the message of the entry from `at` to `end`.
static bool put_entry(struct translation *t, size_t at, size_t end)
{
	const size_t target = at + ENTRY(t, target_offset);
	const unsigned hook = hook_at(t, t->table->info.underflow, at);
	struct xt_entry_target head;
	int verdict;

	if (!take(t, target, end, &head, sizeof(head)))
		return false;
	const bool has_verdict = head.u.user.name[0] == '\0' &&
				 take(t, target + sizeof(head), end, &verdict, sizeof(verdict));
	if (has_verdict && hook < NF_INET_NUMHOOKS) {
		put_base_chain(t, hook, verdict);
		return true;
	}
	begin_message(t, NFT_MSG_NEWRULE, NFTA_RULE_CHAIN);
	struct nlattr *list = mnl_attr_nest_start(t->message, NFTA_RULE_EXPRESSIONS);
	put_header(t);
	const bool whole = put_extensions(t, "match", at + t->header_size, target) &&
			   (has_verdict ? put_verdict(t, verdict, end)
					: put_extensions(t, "target", target, end));
	mnl_attr_nest_end(t->message, list);
	return whole;
}

int xtables_translate(const struct xtables_table *table, mnl_cb_t each, void *context)
{
	static const char base_chains[NF_INET_NUMHOOKS][XT_FUNCTION_MAXNAMELEN] = {
		"PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING"};
	alignas(struct nlmsghdr) char buffer[MESSAGE_SIZE];
	struct translation t = {.table = table,
		.v4 = table->family == NFPROTO_IPV4,
		.message = mnl_nlmsg_put_header(buffer)};

	t.header_size = t.v4 ? sizeof(t.header.v4) : sizeof(t.header.v6);
	for (size_t at = 0, end; at < table->info.size; at = end) {
		if (!take(&t, at, table->info.size, &t.header, t.header_size) ||
			ENTRY(&t, next_offset) < t.header_size)
			return -EBADMSG;
		end = at + ENTRY(&t, next_offset);
		const unsigned hook = hook_at(&t, table->info.hook_entry, at);
		if (hook < NF_INET_NUMHOOKS)
			memcpy(t.chain, base_chains[hook], sizeof(t.chain));
		if (ENTRY(&t, target_offset) == t.header_size && take_chain_name(&t, end, t.chain))
			continue;
		if (!put_entry(&t, at, end))
			return -EBADMSG;
		if (each(t.message, context) == MNL_CB_ERROR)
			return -errno;
	}
	return 0;
}
