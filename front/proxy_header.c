// SPDX-License-Identifier: BSD-3-Clause
// See proxy_header.h.
#include "front/proxy_header.h"

#include "lib/config/config.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <stdlib.h>

enum {
	V1_MAX = 107,  // bytes, with CR LF
	V2_FIXED = 16, // bytes before the addresses
	V2_LOCAL = 0x20,
	V2_PROXY = 0x21,
	V2_TCP4 = 0x11,
	V2_TCP6 = 0x21,
	V2_LAST_FAMILY = 3,
	V2_LAST_TRANSPORT = 2,
};

static const char v1_signature[] = "PROXY ", v2_signature[] = "\r\n\r\n\0\r\nQUIT\n";

// ---- version 1: "PROXY TCP4 192.0.2.1 198.51.100.1 40000 443\r\n" ----

static bool take_address(char **rest, struct net_address *out)
{
	const char *word = strsep(rest, " ");
	return word && net_address_parse(word, out) == 0;
}

static bool take_port(char **rest, uint16_t *out)
{
	const char *word = strsep(rest, " ");
	if (!word || !word[0] || word[strspn(word, "0123456789")] || (word[0] == '0' && word[1]))
		return false;
	const unsigned long port = strtoul(word, NULL, 10);
	*out = (uint16_t)port;
	return port <= UINT16_MAX;
}

// The destination may be of another family, because a chain of proxies can change the family.
static bool parse_words(char *rest, struct proxy_header *out)
{
	const char *protocol = strsep(&rest, " ");
	if (strcmp(protocol, "UNKNOWN") == 0)
		return true;
	return take_address(&rest, &out->source.address) &&
	       take_address(&rest, &out->destination.address) &&
	       take_port(&rest, &out->source.port) && take_port(&rest, &out->destination.port) &&
	       !rest &&
	       strcmp(protocol, out->source.address.family == NET_IPV4 ? "TCP4" : "TCP6") == 0;
}

static int parse_v1(const uint8_t *bytes, size_t count, struct proxy_header *out)
{
	char line[V1_MAX] = "";
	const uint8_t *end = memchr(bytes, '\n', count < V1_MAX ? count : V1_MAX);
	if (!end)
		return count < V1_MAX ? 0 : -EBADMSG;
	const size_t length = (size_t)(end - bytes) - 1;
	memcpy(line, bytes, length);
	if (bytes[length] != '\r' || strlen(line) != length ||
		!parse_words(line + strlen(v1_signature), out))
		return -EBADMSG;
	return (int)length + 2;
}

// ---- version 2: signature, command, protocol, length, two addresses, two ports, extensions ----

static uint16_t read_u16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

static int parse_v2(const uint8_t *bytes, size_t count, struct proxy_header *out)
{
	if (count < V2_FIXED)
		return 0;
	const uint8_t command = bytes[12], protocol = bytes[13], *body = bytes + V2_FIXED;
	const size_t length = V2_FIXED + (size_t)read_u16(bytes + 14);
	if ((command != V2_LOCAL && command != V2_PROXY) || protocol >> 4 > V2_LAST_FAMILY ||
		(protocol & 0xF) > V2_LAST_TRANSPORT || length > PROXY_HEADER_MAX)
		return -EBADMSG;
	if (count < length)
		return 0;
	if (command == V2_LOCAL || (protocol != V2_TCP4 && protocol != V2_TCP6))
		return (int)length;
	const bool v4 = protocol == V2_TCP4;
	const size_t size = v4 ? 4 : 16;
	if (length < V2_FIXED + 2 * size + 4)
		return -EBADMSG;
	out->source.address = v4 ? net_address_v4(body) : net_address_v6(body);
	out->destination.address = v4 ? net_address_v4(body + size) : net_address_v6(body + size);
	out->source.port = read_u16(body + 2 * size);
	out->destination.port = read_u16(body + 2 * size + 2);
	return (int)length;
}

// ---- both ----

static bool may_begin(const uint8_t *bytes, size_t count, const char *signature, size_t length)
{
	return memcmp(bytes, signature, count < length ? count : length) == 0;
}

int proxy_header_parse(const uint8_t *bytes, size_t count, struct proxy_header *out)
{
	int result = -EBADMSG;
	*out = (struct proxy_header){0};
	if (may_begin(bytes, count, v1_signature, sizeof(v1_signature) - 1))
		result = parse_v1(bytes, count, out);
	else if (may_begin(bytes, count, v2_signature, sizeof(v2_signature) - 1))
		result = parse_v2(bytes, count, out);
	config_unmap(&out->source.address);
	config_unmap(&out->destination.address);
	return result;
}
