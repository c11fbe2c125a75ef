// SPDX-License-Identifier: BSD-3-Clause
// Runs a rule's expressions on registers, as the kernel does. Each byte of a register also says
// whether it is known, or comes from the remote address. See rule.h.
#include "controlplane/machine/rule.h"

#include <netinet/in.h>

#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

enum origin : uint8_t {
	UNKNOWN,
	KNOWN,
	REMOTE,
	REMOTE_FIRST, // the first byte of the remote address
};

// Registers, or a header of the packet.
struct bytes {
	uint8_t value[NFT_DATA_VALUE_MAXLEN];
	enum origin origin[NFT_DATA_VALUE_MAXLEN];
};

struct run {
	const struct ruleset *ruleset;
	const struct ruleset_item *rule;
	const struct rule_packet *packet;
	struct bytes registers;
	struct rule_result result;
};

// ---- registers ----

constexpr size_t NOWHERE = SIZE_MAX;

// Returns where `size` bytes of the register that the attribute `type` names begin, or NOWHERE.
static size_t locate(struct attribute data, uint16_t type, size_t size)
{
	const size_t number = ruleset_number(data, type);
	const size_t at = number >= NFT_REG32_00 ? (number - NFT_REG32_00) * NFT_REG32_SIZE
						 : (number - NFT_REG_1) * NFT_REG_SIZE;
	return at < NFT_DATA_VALUE_MAXLEN && size <= NFT_DATA_VALUE_MAXLEN - at ? at : NOWHERE;
}

// Writes known bytes, or with nullptr bytes of the remote address.
static void put(struct bytes *bytes, size_t at, const void *value, size_t size)
{
	if (at == NOWHERE || size == 0)
		return;
	memset(bytes->origin + at, value ? KNOWN : REMOTE, size);
	if (value)
		memcpy(bytes->value + at, value, size);
	else
		bytes->origin[at] = REMOTE_FIRST;
}

// Loads a register, and pads it to whole words as the kernel does.
static void load(
	struct run *run, struct attribute data, uint16_t type, const void *value, size_t size)
{
	static const uint8_t zeros[NFT_REG32_SIZE];
	const size_t padding = -size % NFT_REG32_SIZE, at = locate(data, type, size + padding);

	put(&run->registers, at, value, size);
	if (at != NOWHERE)
		put(&run->registers, at + size, zeros, padding);
}

static void load_number(struct run *run, struct attribute data, uint16_t type, uint32_t number)
{
	load(run, data, type, &number, sizeof(number));
}

static void load_unknown(struct run *run, struct attribute data, uint16_t type)
{
	const size_t at = locate(data, type, NFT_REG32_SIZE);

	if (at != NOWHERE)
		memset(run->registers.origin + at, UNKNOWN, NFT_REG32_SIZE);
}

// Returns RULE_ALWAYS if all these bytes are known.
static enum rule_match certainty(const struct run *run, size_t at, size_t size)
{
	enum rule_match match = at == NOWHERE || size == 0 ? RULE_PERHAPS : RULE_ALWAYS;

	for (size_t i = 0; at != NOWHERE && i < size; i++)
		if (run->registers.origin[at + i] != KNOWN)
			match = rule_both(match, run->registers.origin[at + i] == UNKNOWN
							 ? RULE_PERHAPS
							 : RULE_BY_ADDRESS);
	return match;
}

static struct attribute value_of(struct attribute data, uint16_t type)
{
	return attribute_find(attribute_find(data, type), NFTA_DATA_VALUE);
}

static void require(struct run *run, enum rule_match match)
{
	run->result.match = rule_both(run->result.match, match);
}

// ---- expressions that load ----

static struct bytes header_of(const struct rule_packet *packet, uint32_t base)
{
	constexpr uint8_t udp = IPPROTO_UDP;
	const bool v4 = packet->local.family == NET_IPV4;
	const size_t size = rule_address_size(packet), source = v4 ? 12 : 8;
	const uint16_t ports[] = {htons(rule_port(packet, true)), htons(rule_port(packet, false))};
	struct bytes header = {};

	if (base == NFT_PAYLOAD_TRANSPORT_HEADER)
		put(&header, 0, ports, sizeof(ports));
	if (base != NFT_PAYLOAD_NETWORK_HEADER)
		return header;
	put(&header, v4 ? 9 : 6, &udp, sizeof(udp));
	put(&header, source, packet->inbound ? nullptr : packet->local.bytes, size);
	put(&header, source + size, packet->inbound ? packet->local.bytes : nullptr, size);
	return header;
}

static void run_payload(struct run *run, struct attribute data)
{
	const struct bytes header = header_of(run->packet, ruleset_number(data, NFTA_PAYLOAD_BASE));
	const size_t offset = ruleset_number(data, NFTA_PAYLOAD_OFFSET);
	const size_t size = ruleset_number(data, NFTA_PAYLOAD_LEN);
	const size_t at = locate(data, NFTA_PAYLOAD_DREG, size);

	if (offset + size > sizeof(header.value)) {
		load_unknown(run, data, NFTA_PAYLOAD_DREG);
	} else if (at != NOWHERE) {
		load(run, data, NFTA_PAYLOAD_DREG, header.value + offset, size);
		memcpy(run->registers.origin + at, header.origin + offset, size);
	} else if (ruleset_number(data, NFTA_PAYLOAD_BASE) == NFT_PAYLOAD_NETWORK_HEADER &&
		   size == rule_address_size(run->packet)) {
		run->result.action = RULE_REWRITE; // NAT without tracking, such as "ip saddr set"
	}
}

static void run_meta(struct run *run, struct attribute data)
{
	static const char no_name[INTERFACE_NAME_SIZE];
	const struct rule_packet *packet = run->packet;
	const bool v4 = packet->local.family == NET_IPV4;
	const uint8_t family = v4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
	const uint16_t ether_type = htons(v4 ? ETH_P_IP : ETH_P_IPV6);
	const uint32_t key = ruleset_number(data, NFTA_META_KEY);
	const bool on_interface =
		(key == NFT_META_IIF || key == NFT_META_IIFNAME) == packet->inbound;

	switch (key) {
	case NFT_META_NFPROTO:
		load(run, data, NFTA_META_DREG, &family, 1);
		break;
	case NFT_META_L4PROTO:
		load(run, data, NFTA_META_DREG, &(uint8_t){IPPROTO_UDP}, 1);
		break;
	case NFT_META_PROTOCOL:
		load(run, data, NFTA_META_DREG, &ether_type, 2);
		break;
	case NFT_META_IIF:
	case NFT_META_OIF:
		load_number(run, data, NFTA_META_DREG, on_interface ? packet->interface : 0);
		break;
	case NFT_META_IIFNAME:
	case NFT_META_OIFNAME:
		load(run, data, NFTA_META_DREG, on_interface ? packet->interface_name : no_name,
			sizeof(no_name));
		break;
	case NFT_META_SKUID:
		load_number(run, data, NFTA_META_DREG, packet->user);
		break;
	case NFT_META_MARK:
	case NFT_META_PKTTYPE: // PACKET_HOST
		load_number(run, data, NFTA_META_DREG, 0);
		break;
	default:
		load_unknown(run, data, NFTA_META_DREG);
	}
}

static void run_ct(struct run *run, struct attribute data)
{
	const uint32_t key = ruleset_number(data, NFTA_CT_KEY);

	if (key == NFT_CT_STATE)
		load_number(run, data, NFTA_CT_DREG, rule_state(run->packet));
	else if (key == NFT_CT_MARK)
		load_number(run, data, NFTA_CT_DREG, 0);
	else if (key == NFT_CT_SRC || key == NFT_CT_DST ||
		 (key >= NFT_CT_SRC_IP && key <= NFT_CT_DST_IP6))
		load(run, data, NFTA_CT_DREG, nullptr, rule_address_size(run->packet));
	else
		load_unknown(run, data, NFTA_CT_DREG);
}

static void run_fib(struct run *run, struct attribute data)
{
	const bool of_source = ruleset_number(data, NFTA_FIB_FLAGS) & NFTA_FIB_F_SADDR;

	if (ruleset_number(data, NFTA_FIB_RESULT) == NFT_FIB_RESULT_ADDRTYPE)
		load_number(run, data, NFTA_FIB_DREG,
			of_source == run->packet->inbound ? RTN_UNICAST : RTN_LOCAL);
	else
		load_unknown(run, data, NFTA_FIB_DREG);
}

static void run_bitwise(struct run *run, struct attribute data)
{
	const struct attribute mask = value_of(data, NFTA_BITWISE_MASK);
	const struct attribute xor = value_of(data, NFTA_BITWISE_XOR);
	const size_t from = locate(data, NFTA_BITWISE_SREG, mask.length);
	const size_t to = locate(data, NFTA_BITWISE_DREG, mask.length);
	const struct bytes before = run->registers;

	load_unknown(run, data, NFTA_BITWISE_DREG);
	if (from == NOWHERE || to == NOWHERE || xor.length != mask.length)
		return;
	for (size_t i = 0; i < mask.length; i++) {
		const enum origin origin = before.origin[from + i];
		const bool blurred = origin == REMOTE_FIRST && mask.data[i] < 0xf0;
		run->registers.value[to + i] =
			(before.value[from + i] & mask.data[i]) ^ xor.data[i];
		run->registers.origin[to + i] = mask.data[i] == 0 ? KNOWN
						: blurred         ? REMOTE
								  : origin;
	}
}

// ---- expressions that compare ----

// Tells if no client or peer behind an interface has an address that begins with this byte:
// unspecified, loopback, multicast, and IPv6's link-local ones.
static bool begins_no_remote(const struct rule_packet *packet, uint8_t first)
{
	return first == 0 ||
	       (packet->local.family == NET_IPV4 ? first == 127 || first >= 224 : first >= 0xfe);
}

static void run_cmp(struct run *run, struct attribute data)
{
	const struct attribute wanted = value_of(data, NFTA_CMP_DATA);
	const size_t at = locate(data, NFTA_CMP_SREG, wanted.length);
	const uint32_t operation = ruleset_number(data, NFTA_CMP_OP);
	const enum rule_match match = certainty(run, at, wanted.length);

	if (match == RULE_BY_ADDRESS && operation <= NFT_CMP_NEQ &&
		run->registers.origin[at] == REMOTE_FIRST &&
		begins_no_remote(run->packet, wanted.data[0])) {
		require(run, rule_if(operation == NFT_CMP_NEQ));
		return;
	}
	if (match != RULE_ALWAYS || operation > NFT_CMP_GTE) {
		require(run, rule_both(match, RULE_PERHAPS));
		return;
	}
	const int order = memcmp(run->registers.value + at, wanted.data, wanted.length);
	const bool holds[] = {[NFT_CMP_EQ] = order == 0,
		[NFT_CMP_NEQ] = order != 0,
		[NFT_CMP_LT] = order<0, [NFT_CMP_LTE] = order <= 0, [NFT_CMP_GT] = order> 0,
		[NFT_CMP_GTE] = order >= 0};
	require(run, rule_if(holds[operation]));
}

static void run_range(struct run *run, struct attribute data)
{
	const struct attribute first = value_of(data, NFTA_RANGE_FROM_DATA);
	const struct attribute last = value_of(data, NFTA_RANGE_TO_DATA);
	const size_t size = first.length == last.length ? first.length : 0;
	const size_t at = locate(data, NFTA_RANGE_SREG, size);
	enum rule_match match = certainty(run, at, size);

	if (match == RULE_ALWAYS)
		match = rule_if((memcmp(run->registers.value + at, first.data, size) >= 0 &&
					memcmp(run->registers.value + at, last.data, size) <= 0) ==
				(ruleset_number(data, NFTA_RANGE_OP) == NFT_RANGE_EQ));
	require(run, match);
}

// Takes a verdict, or loads a value into the register that the attribute `type` of `data` names.
static void take_data(struct run *run, struct attribute data, uint16_t type, struct attribute given)
{
	const struct attribute verdict = attribute_find(given, NFTA_DATA_VERDICT);
	const struct attribute value = attribute_find(given, NFTA_DATA_VALUE);
	const int32_t code = (int32_t)ruleset_number(verdict, NFTA_VERDICT_CODE);

	if (verdict.length == 0) {
		load(run, data, type, value.data, value.length);
		return;
	}
	run->result.chain = attribute_find(verdict, NFTA_VERDICT_CHAIN);
	run->result.action = code == NF_ACCEPT    ? RULE_ACCEPT
			     : code == NF_DROP    ? RULE_DROP
			     : code == NFT_RETURN ? RULE_RETURN
			     : code == NFT_JUMP   ? RULE_JUMP
			     : code == NFT_GOTO   ? RULE_GOTO
						  : RULE_CONTINUE;
}

// A set of intervals has an element for each start and one behind each end, so the nearest element
// below the key decides. Returns the element, or an empty attribute.
static struct attribute find_element(
	struct attribute elements, bool intervals, const uint8_t *key, size_t size)
{
	struct attribute element, best = {}, otherwise = {};
	const uint8_t *best_key = nullptr;

	while (attribute_take(&elements.data, &elements.length, &element)) {
		const struct attribute first = value_of(element, NFTA_SET_ELEM_KEY);
		const bool ends =
			ruleset_number(element, NFTA_SET_ELEM_FLAGS) & NFT_SET_ELEM_INTERVAL_END;
		if (first.length == 0) // the element "*"
			otherwise = element;
		const int order = first.length == size ? memcmp(first.data, key, size) : 1;
		if (order > 0 || (order < 0 && !intervals))
			continue;
		const int nearer = best_key ? memcmp(first.data, best_key, size) : 1;
		if (nearer > 0 || (nearer == 0 && !ends)) {
			const struct attribute none = {};
			best = ends ? none : element;
			best_key = first.data;
		}
	}
	return best.length ? best : otherwise;
}

static void run_lookup(struct run *run, struct attribute data)
{
	const struct attribute name = attribute_find(data, NFTA_LOOKUP_SET);
	const bool is_map = ruleset_has(data, NFTA_LOOKUP_DREG);
	size_t count;
	const struct ruleset_item *set = ruleset_find(&run->ruleset->sets, run->rule, name, &count);
	const struct ruleset_item *content =
		ruleset_find(&run->ruleset->elements, run->rule, name, &count);
	const size_t size = set ? ruleset_number(set->all, NFTA_SET_KEY_LEN) : 0;
	const size_t at = locate(data, NFTA_LOOKUP_SREG, size);
	const uint32_t flags = set ? ruleset_number(set->all, NFTA_SET_FLAGS) : 0;
	const enum rule_match match = certainty(run, at, size);

	if (match != RULE_ALWAYS || !content || flags & NFT_SET_CONCAT) {
		require(run, rule_both(match, RULE_PERHAPS));
		load_unknown(run, data, NFTA_LOOKUP_DREG);
		// A map from remote addresses to verdicts tells them apart, whatever it holds now.
		if (match == RULE_BY_ADDRESS && is_map &&
			ruleset_number(data, NFTA_LOOKUP_DREG) == NFT_REG_VERDICT)
			run->result.action = RULE_DROP;
		return;
	}
	const struct attribute element =
		find_element(attribute_find(content->all, NFTA_SET_ELEM_LIST_ELEMENTS),
			flags & NFT_SET_INTERVAL, run->registers.value + at, size);
	require(run, rule_if((element.length > 0) ==
			     !(ruleset_number(data, NFTA_LOOKUP_FLAGS) & NFT_LOOKUP_F_INV)));
	if (is_map)
		take_data(run, data, NFTA_LOOKUP_DREG, attribute_find(element, NFTA_SET_ELEM_DATA));
}

// A meter has a limit for each key. Without one, the rule only adds the key to a set.
static void run_dynset(struct run *run, struct attribute data)
{
	const size_t at = locate(data, NFTA_DYNSET_SREG_KEY, NFT_REG32_SIZE);

	if (ruleset_has(data, NFTA_DYNSET_EXPR) || ruleset_has(data, NFTA_DYNSET_EXPRESSIONS))
		require(run, rule_both(certainty(run, at, NFT_REG32_SIZE), RULE_PERHAPS));
}

static void run_match(struct run *run, struct attribute data)
{
	require(run, rule_xtables_match(data, run->packet));
}

// ---- expressions that act ----

static void run_immediate(struct run *run, struct attribute data)
{
	take_data(run, data, NFTA_IMMEDIATE_DREG, attribute_find(data, NFTA_IMMEDIATE_DATA));
}

static void run_nat(struct run *run, struct attribute data)
{
	const size_t size = rule_address_size(run->packet);
	const size_t at = locate(data, NFTA_NAT_REG_ADDR_MIN, size);
	const uint32_t family = ruleset_number(data, NFTA_NAT_FAMILY);

	if (family == (size == 4 ? NFPROTO_IPV6 : NFPROTO_IPV4))
		return;
	run->result.action = ruleset_number(data, NFTA_NAT_TYPE) == NFT_NAT_SNAT &&
					     certainty(run, at, size) == RULE_ALWAYS
				     ? rule_source_nat(run->packet, run->registers.value + at)
				     : RULE_REWRITE;
}

static void run_masq(struct run *run, struct attribute)
{
	run->result.action = rule_source_nat(run->packet, nullptr);
}

static void run_redir(struct run *run, struct attribute)
{
	run->result.action = RULE_REWRITE;
}

static void run_reject(struct run *run, struct attribute)
{
	run->result.action = RULE_DROP;
}

static void run_target(struct run *run, struct attribute data)
{
	run->result.action = rule_xtables_target(data, run->packet);
}

static void run_nothing(struct run *, struct attribute)
{
}

static void run_expression(struct run *run, struct attribute expression)
{
	static const struct {
		const char *name;
		void (*run)(struct run *run, struct attribute data);
	} kinds[] = {{"payload", run_payload}, {"meta", run_meta}, {"cmp", run_cmp},
		{"counter", run_nothing}, {"immediate", run_immediate}, {"match", run_match},
		{"target", run_target}, {"bitwise", run_bitwise}, {"lookup", run_lookup},
		{"range", run_range}, {"ct", run_ct}, {"fib", run_fib}, {"dynset", run_dynset},
		{"nat", run_nat}, {"masq", run_masq}, {"redir", run_redir}, {"reject", run_reject},
		{"log", run_nothing}, {"objref", run_nothing}, {"notrack", run_nothing}};
	const struct attribute name = attribute_find(expression, NFTA_EXPR_NAME);

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		if (ruleset_is(name, kinds[i].name)) {
			kinds[i].run(run, attribute_find(expression, NFTA_EXPR_DATA));
			return;
		}
	// It may load any register, or end the rule.
	run->registers = (struct bytes){};
	require(run, RULE_PERHAPS);
}

struct rule_result rule_evaluate(const struct ruleset *ruleset, const struct ruleset_item *rule,
	const struct rule_packet *packet)
{
	struct run run = {.ruleset = ruleset, .rule = rule, .packet = packet};
	struct attribute list = attribute_find(rule->all, NFTA_RULE_EXPRESSIONS), expression;

	while (run.result.match != RULE_NEVER &&
		attribute_take(&list.data, &list.length, &expression))
		run_expression(&run, expression);
	return run.result;
}
