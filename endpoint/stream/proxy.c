// SPDX-License-Identifier: BSD-3-Clause
// See proxy.h.
#include "endpoint/stream/proxy.h"

#include "endpoint/core/transport.h"

#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"

#include <sodium.h>

#include <stdckdint.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { PORT = 80, NAME_MAX_SIZE = 254, USER_MAX = 370 }; // a third more in base64

// ---- the environment ----

// RFC 3986 2.1. -EINVAL: too long, or not two digits behind a %.
static int decode(const char *text, size_t length, char *out, size_t room)
{
	size_t made = 0;

	for (size_t i = 0; i < length; i++) {
		unsigned char c = (unsigned char)text[i];
		if (c == '%') {
			size_t used = 0;
			if (i + 2 >= length ||
				sodium_hex2bin(&c, 1, text + i + 1, 2, NULL, &used, NULL) != 0 ||
				used != 1)
				return -EINVAL;
			i += 2;
		}
		if (made + 1 >= room || c == 0)
			return -EINVAL;
		out[made++] = (char)c;
	}
	out[made] = 0;
	return 0;
}

// USER:PASSWORD, of which the colon may be missing.
static int take_credentials(struct proxy *out, const char *text, size_t length)
{
	char plain[USER_MAX];
	const size_t user = strcspn(text, ":@") < length ? strcspn(text, ":@") : length;
	const size_t password = user < length ? user + 1 : length;

	if (decode(text, user, plain, sizeof(plain) - 1) != 0)
		return -EINVAL;
	const size_t before = strlen(plain) + 1;
	plain[before - 1] = ':';
	int result =
		decode(text + password, length - password, plain + before, sizeof(plain) - before);
	if (result == 0)
		sodium_bin2base64(out->credentials, sizeof(out->credentials),
			(const unsigned char *)plain, strlen(plain),
			sodium_base64_VARIANT_ORIGINAL);
	sodium_memzero(plain, sizeof(plain));
	return result;
}

static int take_port(struct proxy *out, const char *text, size_t length)
{
	uint16_t port = 0;

	out->port = PORT;
	if (length == 0)
		return 0;
	for (size_t i = 1; i < length; i++)
		if (text[i] < '0' || text[i] > '9' || ckd_add(&port, port * 10, text[i] - '0'))
			return -EINVAL;
	if (text[0] != ':' || port == 0)
		return -EINVAL;
	out->port = port;
	return 0;
}

static int take_url(struct proxy *out, const char *url)
{
	static const char scheme[] = "http://";
	const char *found = strstr(url, "://");

	*out = (struct proxy){0};
	if (found != NULL && strncasecmp(url, scheme, sizeof(scheme) - 1) != 0)
		return -EPROTONOSUPPORT;
	if (found != NULL)
		url += sizeof(scheme) - 1;
	// A password may contain what should have been written as %40 or %2F.
	const char *at = strrchr(url, '@');
	if (at != NULL) {
		int result = take_credentials(out, url, (size_t)(at - url));
		if (result != 0)
			return result;
		url = at + 1;
	}
	const size_t length = strcspn(url, "/?# \t\r\n");
	const bool v6 = url[0] == '[';
	const size_t host = v6 ? strcspn(url, "]") : strcspn(url, ":/?# \t\r\n"); // with the [
	if (host > length || (v6 && host == length) || host - v6 == 0 ||
		host - v6 >= sizeof(out->host))
		return -EINVAL;
	memcpy(out->host, url + v6, host - v6);
	return take_port(out, url + host + v6, length - host - v6);
}

// The name itself, or the end of it behind a dot.
static bool covers_name(const char *entry, size_t length, const char *name)
{
	const size_t whole = strlen(name);

	if (entry[0] == '.') {
		entry++;
		length--;
	}
	return length > 0 && length <= whole &&
	       strncasecmp(name + whole - length, entry, length) == 0 &&
	       (length == whole || name[whole - length - 1] == '.');
}

static bool covers(
	const char *entry, size_t length, const struct net_address *address, const char *name)
{
	char text[NET_ADDRESS_TEXT_SIZE + 4];
	struct net_prefix prefix;

	if (length == 0)
		return false;
	if ((length == 1 && entry[0] == '*') || (name != NULL && covers_name(entry, length, name)))
		return true;
	if (length >= sizeof(text))
		return false;
	memcpy(text, entry, length);
	text[length] = 0;
	return net_prefix_parse(text, &prefix) == 0 && net_prefix_contains(&prefix, address);
}

static bool excepted(
	const char *list, const struct endpoint_transport *destination, const char *name)
{
	static const char between[] = ", \t\r\n";
	const struct net_endpoint endpoint = transport_net(destination);

	// The proxy would connect to its own loopback interface.
	if (special_range_loopback(&endpoint.address))
		return true;
	while (list != NULL && *list != 0) {
		const size_t length = strcspn(list, between);
		if (covers(list, length, &endpoint.address, name))
			return true;
		list += length + strspn(list + length, between);
	}
	return false;
}

int proxy_choose(struct proxy *out, const char *url, const char *except,
	const struct endpoint_transport *destination, const char *name)
{
	if (url != NULL)
		url += strspn(url, " \t\r\n");
	if (url == NULL || *url == 0 || excepted(except, destination, name))
		return 0;
	int result = take_url(out, url);
	return result == 0 ? 1 : result;
}

static const char *variable(const char *name, const char *capitals)
{
	const char *value = getenv(name);
	return value != NULL ? value : getenv(capitals);
}

int proxy_from_environment(
	struct proxy *out, const struct endpoint_transport *destination, const char *name)
{
	return proxy_choose(out, variable("https_proxy", "HTTPS_PROXY"),
		variable("no_proxy", "NO_PROXY"), destination, name);
}

// ---- messages ----

size_t proxy_request(const struct proxy *proxy, const struct endpoint_transport *destination,
	const char *name, char out[static PROXY_REQUEST_SIZE])
{
	char where[NAME_MAX_SIZE + NET_ENDPOINT_TEXT_SIZE];
	const struct net_endpoint endpoint = transport_net(destination);

	if (name != NULL)
		snprintf(where, sizeof(where), "%s:%u", name, endpoint.port);
	else
		net_endpoint_format(&endpoint, where);
	// RFC 9112 3.2.3: the authority alone; and Host is the same.
	return (size_t)snprintf(out, PROXY_REQUEST_SIZE,
		"CONNECT %s HTTP/1.1\r\nHost: %s\r\n%s%s%s\r\n", where, where,
		proxy->credentials[0] != 0 ? "Proxy-Authorization: Basic " : "", proxy->credentials,
		proxy->credentials[0] != 0 ? "\r\n" : "");
}

static bool digit(char c)
{
	return c >= '0' && c <= '9';
}

// The size of the head at the beginning of the bytes; 0: it is not whole. Lines may end without CR
// (RFC 9112 2.2).
static size_t head(const char *bytes, size_t count)
{
	size_t line = 0;

	for (size_t i = 0; i < count; i++) {
		if (bytes[i] != '\n')
			continue;
		if (line > 0 && (i == line || (i == line + 1 && bytes[line] == '\r')))
			return i + 1;
		line = i + 1;
	}
	return 0;
}

int proxy_answer(const char *bytes, size_t count, struct proxy_answer *out)
{
	static const char version[] = "HTTP/1.";
	enum { STATUS = 9, LINE = 12 }; // "HTTP/1.1 200"
	size_t before = 0;

	for (;;) {
		const char *at = bytes + before;
		const size_t left = count - before;
		const size_t known = left < sizeof(version) - 1 ? left : sizeof(version) - 1;
		if (memcmp(at, version, known) != 0)
			return -EBADMSG;
		if (left < LINE)
			return 0;
		if (!digit(at[STATUS - 2]) || at[STATUS - 1] != ' ' || !digit(at[STATUS]) ||
			!digit(at[STATUS + 1]) || !digit(at[STATUS + 2]))
			return -EBADMSG;
		const unsigned status = (unsigned)(at[STATUS] - '0') * 100 +
					(unsigned)(at[STATUS + 1] - '0') * 10 +
					(unsigned)(at[STATUS + 2] - '0');
		const size_t size = head(at, left);
		if (size == 0)
			return 0;
		before += size;
		if (status / 100 != 1) {
			*out = (struct proxy_answer){status, before};
			return 1;
		}
	}
}
