// SPDX-License-Identifier: BSD-3-Clause
// See conntrack.h. The dataplane does not link libmnl, so attributes are written and read here.
#include "lib/host/conntrack.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <unistd.h>

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

enum { ATTRIBUTE_HEADER = sizeof(struct nlattr) };

static size_t aligned(size_t size)
{
	return (size + 3) & ~(size_t)3;
}

static bool is_above_zero(const char *file)
{
	char first = '0';
	const int fd = open(file, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	const bool any = read(fd, &first, 1) == 1 && first != '0';
	close(fd);
	return any;
}

bool conntrack_is_forwarding(void)
{
	return is_above_zero("/proc/sys/net/ipv4/ip_forward") ||
	       is_above_zero("/proc/sys/net/ipv6/conf/all/forwarding");
}

bool conntrack_in_use(void)
{
	return is_above_zero("/proc/sys/net/netfilter/nf_conntrack_count");
}

// ---- questions ----

static void begin(struct conntrack_request *out, uint8_t family, uint16_t flags)
{
	*out = (struct conntrack_request){
		.header = {.nlmsg_len = sizeof(out->header) + sizeof(struct nfgenmsg),
			.nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
			.nlmsg_flags = NLM_F_REQUEST | flags},
		.body = {family, NFNETLINK_V0},
	};
}

// Appends an attribute. With NLA_F_NESTED, `size` bytes of further attributes are to follow.
static void put(struct conntrack_request *out, uint16_t type, const void *value, size_t size)
{
	const struct nlattr head = {(uint16_t)(ATTRIBUTE_HEADER + size), type};
	uint8_t *at = out->body + out->header.nlmsg_len - sizeof(out->header);
	memcpy(at, &head, sizeof(head));
	if (value != NULL)
		memcpy(at + sizeof(head), value, size);
	out->header.nlmsg_len += (uint32_t)(sizeof(head) + (value != NULL ? aligned(size) : 0));
}

void conntrack_ask_one(struct conntrack_request *out, const struct net_endpoint *from,
	const struct net_endpoint *to)
{
	const bool v4 = from->address.family == NET_IPV4;
	const size_t size = v4 ? 4 : 16;
	const size_t addresses = 2 * (ATTRIBUTE_HEADER + size), ports = 3 * (ATTRIBUTE_HEADER + 4);
	const uint16_t source = htons(from->port), destination = htons(to->port);
	const uint8_t udp = IPPROTO_UDP;

	begin(out, v4 ? AF_INET : AF_INET6, 0);
	put(out, CTA_TUPLE_REPLY | NLA_F_NESTED, NULL, 2 * ATTRIBUTE_HEADER + addresses + ports);
	put(out, CTA_TUPLE_IP | NLA_F_NESTED, NULL, addresses);
	put(out, v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, from->address.bytes, size);
	put(out, v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, to->address.bytes, size);
	put(out, CTA_TUPLE_PROTO | NLA_F_NESTED, NULL, ports);
	put(out, CTA_PROTO_NUM, &udp, sizeof(udp));
	put(out, CTA_PROTO_SRC_PORT, &source, sizeof(source));
	put(out, CTA_PROTO_DST_PORT, &destination, sizeof(destination));
}

void conntrack_ask_translated(struct conntrack_request *out)
{
	const uint32_t status = htonl(IPS_SRC_NAT);
	begin(out, AF_UNSPEC, NLM_F_DUMP);
	put(out, CTA_STATUS, &status, sizeof(status));
}

void conntrack_ask_all(struct conntrack_request *out)
{
	begin(out, AF_UNSPEC, NLM_F_DUMP);
}

// ---- answers ----

struct span {
	const uint8_t *bytes;
	size_t size;
};

// Returns the value of an attribute among others. It is empty if there is none.
static struct span find(struct span list, uint16_t type)
{
	while (list.size >= ATTRIBUTE_HEADER) {
		struct nlattr head;
		memcpy(&head, list.bytes, sizeof(head));
		if (head.nla_len < ATTRIBUTE_HEADER || head.nla_len > list.size)
			break;
		if ((head.nla_type & ~(NLA_F_NESTED | NLA_F_NET_BYTEORDER)) == type)
			return (struct span){list.bytes + ATTRIBUTE_HEADER,
				(size_t)head.nla_len - ATTRIBUTE_HEADER};
		const size_t step =
			aligned(head.nla_len) < list.size ? aligned(head.nla_len) : list.size;
		list = (struct span){list.bytes + step, list.size - step};
	}
	return (struct span){0};
}

static bool read_endpoint(struct span tuple, bool is_source, struct net_endpoint *out)
{
	const struct span ip = find(tuple, CTA_TUPLE_IP);
	const struct span v4 = find(ip, is_source ? CTA_IP_V4_SRC : CTA_IP_V4_DST);
	const struct span v6 = find(ip, is_source ? CTA_IP_V6_SRC : CTA_IP_V6_DST);
	const struct span port = find(
		find(tuple, CTA_TUPLE_PROTO), is_source ? CTA_PROTO_SRC_PORT : CTA_PROTO_DST_PORT);
	if (port.size != 2 || (v4.size != 4 && v6.size != 16))
		return false;
	*out = (struct net_endpoint){
		.address = v4.size == 4 ? net_address_v4(v4.bytes) : net_address_v6(v6.bytes),
		.port = (uint16_t)(port.bytes[0] << 8 | port.bytes[1])};
	return true;
}

struct connection {
	struct span tuple;
	uint32_t status; // IPS_*
	uint8_t protocol;
};

// `direction` is CTA_TUPLE_ORIG or CTA_TUPLE_REPLY.
static bool read_connection(
	const struct nlmsghdr *message, uint16_t direction, struct connection *out)
{
	const size_t head = sizeof(*message) + sizeof(struct nfgenmsg);
	uint32_t flags;

	if (message->nlmsg_len < head ||
		message->nlmsg_type != (NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_NEW))
		return false;
	const struct span all = {(const uint8_t *)message + head, message->nlmsg_len - head};
	const struct span status = find(all, CTA_STATUS), tuple = find(all, direction);
	const struct span protocol = find(find(tuple, CTA_TUPLE_PROTO), CTA_PROTO_NUM);
	if (status.size != sizeof(flags) || protocol.size != 1)
		return false;
	memcpy(&flags, status.bytes, sizeof(flags));
	*out = (struct connection){tuple, ntohl(flags), protocol.bytes[0]};
	return true;
}

bool conntrack_parse(const struct nlmsghdr *message, struct conntrack_entry *out)
{
	struct connection found;

	if (!read_connection(message, CTA_TUPLE_REPLY, &found) || found.protocol != IPPROTO_UDP)
		return false;
	out->source_translated = found.status & IPS_SRC_NAT;
	out->destination_translated = found.status & IPS_DST_NAT;
	return read_endpoint(found.tuple, false, &out->answers_to);
}

bool conntrack_parse_untranslated(const struct nlmsghdr *message, struct conntrack_flow *out)
{
	struct connection found;

	if (!read_connection(message, CTA_TUPLE_ORIG, &found) || found.status & IPS_NAT_MASK)
		return false;
	out->protocol = found.protocol;
	return read_endpoint(found.tuple, true, &out->from) &&
	       read_endpoint(found.tuple, false, &out->to);
}
