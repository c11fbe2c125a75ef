// SPDX-License-Identifier: BSD-3-Clause
// [front]: clients by TCP and TLS.

#include "lib/config/feed.h"
#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/config/typed.h"
#include "lib/net/address_text.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum { CONNECTIONS_MAX = 1000000, LINGER_MAX = 65535 };

// "443 5349 3478", also with commas.
static void parse_port(struct config_parser *parser, const char *value)
{
	unsigned ports[CONFIG_FRONT_PORTS_MAX] = {0}, count = 0;
	char word[16];
	while (*(value += strspn(value, " \t,")) != 0) {
		size_t length = strcspn(value, " \t,");
		if (length >= sizeof(word) || count == CONFIG_FRONT_PORTS_MAX) {
			config_fail(parser, "\"%.64s\" is not usable; expected up to %d TCP ports",
				value, CONFIG_FRONT_PORTS_MAX);
			return;
		}
		memcpy(word, value, length);
		word[length] = 0;
		if (!config_number(parser, word, 1, 65535, &ports[count]))
			return;
		for (unsigned i = 0; i < count; i++)
			if (ports[i] == ports[count]) {
				config_fail(parser, "%u is listed twice; expected each port once",
					ports[i]);
				return;
			}
		count++;
		value += length;
	}
	memcpy(parser->config->front.ports, ports, sizeof(ports));
}

static void parse_listen(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct net_endpoint at;
	if (net_endpoint_parse(value, &at) < 0) {
		config_fail(parser,
			"\"%.64s\" is not an address with a port; expected one like 127.0.0.1:5349 "
			"or [::1]:5349 on each line",
			value);
		return;
	}
	config_unmap(&at.address);
	for (unsigned i = 0; i < config->front.listen_count; i++)
		if (net_endpoint_equal(&config->front.listen[i], &at))
			config_fail(parser, "\"%.64s\" is there twice; expected it once", value);
	if (config->front.listen_count == CONFIG_FRONT_LISTEN_MAX)
		config_fail(parser, "too many; expected at most %d", CONFIG_FRONT_LISTEN_MAX);
	else
		config->front.listen[config->front.listen_count++] = at;
}

static void add_proxy(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct net_prefix prefix;
	if (!config_prefix(parser, value, &prefix))
		return;
	if (prefix.length == 0)
		config_fail(parser,
			"\"%.64s\" lets every client forge its address; expected the addresses of "
			"your proxies",
			value);
	else if (config->front.proxy_count == CONFIG_FRONT_PROXIES_MAX)
		config_fail(parser, "too many; expected at most %d", CONFIG_FRONT_PROXIES_MAX);
	else
		config->front.proxies[config->front.proxy_count++] = prefix;
}

static void parse_proxy(struct config_parser *parser, const char *value)
{
	config_each_range(parser, value, add_proxy);
}

static void parse_certificate(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct config_certificate *certificate =
		&config->front.certificates[config->front.certificate_count];
	const size_t length = strcspn(value, " \t");
	const char *key = value + length + strspn(value + length, " \t");
	char chain[CONFIG_PATH_SIZE];
	if (config->front.certificate_count == CONFIG_CERTIFICATES_MAX) {
		config_fail(parser, "too many; expected at most %d", CONFIG_CERTIFICATES_MAX);
		return;
	}
	if (*key == 0 || length >= sizeof(chain) || strpbrk(key, " \t")) {
		config_fail(parser,
			"\"%.64s\" does not name two files; expected the chain of certificates, "
			"then its key, such as /etc/ssl/relay.pem /etc/ssl/relay.key",
			value);
		return;
	}
	memcpy(chain, value, length);
	chain[length] = 0;
	if (config_path(parser, chain, certificate->chain, sizeof(certificate->chain)) &&
		config_path(parser, key, certificate->key, sizeof(certificate->key)))
		config->front.certificate_count++;
}

static void parse_key_password(struct config_parser *parser, const char *value)
{
	struct typed_text password;

	if (typed_text(parser, value, strlen(value), &password))
		config_copy(parser, password.text, parser->config->front.key_password,
			CONFIG_SECRET_SIZE, "password");
	sodium_memzero(&password, sizeof(password));
}

static void parse_metrics(struct config_parser *parser, const char *value)
{
	static const char *const off[] = {"no", "false", "off", NULL};
	struct net_endpoint at = {0};
	if (config_choice(value, off) >= 0 || net_endpoint_parse(value, &at) == 0)
		parser->config->front.metrics = at;
	else
		config_fail(parser,
			"\"%.64s\" is not an address with a port; expected one like "
			"127.0.0.1:9478, or no",
			value);
}

static void print_port(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[CONFIG_PRINTED_SIZE] = "";

	(void)item;
	for (unsigned i = 0; i < CONFIG_FRONT_PORTS_MAX && config->front.ports[i] != 0; i++)
		config_append(text, "%s%u", i > 0 ? " " : "", config->front.ports[i]);
	out->text(out, text);
}

static void print_listen(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[NET_ENDPOINT_TEXT_SIZE];

	out->text(out, out->endpoint(&config->front.listen[item], text));
}

static void print_proxy(const struct config *config, unsigned item, struct config_printer *out)
{
	config_print_prefix(&config->front.proxies[item], out);
}

static void print_certificate(
	const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_certificate *certificate = &config->front.certificates[item];

	config_print(out, "%s %s", certificate->chain, certificate->key);
}

static void print_metrics(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct net_endpoint *place = &config->front.metrics;
	char text[NET_ENDPOINT_TEXT_SIZE];

	(void)item;
	out->text(out, place->port != 0 ? out->endpoint(place, text) : "no");
}

static void walk_certificates(const struct config *config, struct config_feed *feed)
{
	const unsigned count =
		config_feed_count(feed, config->front.certificate_count, CONFIG_CERTIFICATES_MAX);

	for (unsigned i = 0; i < count; i++) {
		const struct config_certificate *certificate = &config->front.certificates[i];
		config_feed_text(feed, certificate->chain, sizeof(certificate->chain));
		config_feed_text(feed, certificate->key, sizeof(certificate->key));
	}
}

static void walk_key_password(const struct config *config, struct config_feed *feed)
{
	config_feed_text(feed, config->front.key_password, sizeof(config->front.key_password));
}

static const struct config_choice tls_versions[] = {
	{"1.2", 0, NULL},
	{"1.3", 1, NULL},
	{"tlsv1.2", 0, NULL},
	{"tlsv1.3", 1, NULL},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "enabled",
		CONFIG_CHOICE(front.enabled, config_yes_no),
		.usual = "no",
		.help = "Whether `relay-front` serves clients.",
	},
	{
		.name = "port",
		CONFIG_OWN(front.ports),
		.usual = "443 5349 3478",
		.parse = parse_port,
		.print = print_port,
		.values = "one to three TCP ports",
		.help = "The ports on each address of `[address] listen`. Each accepts TCP and "
			"TLS.",
	},
	{
		.name = "listen",
		CONFIG_LIST(front.listen, front.listen_count),
		.repeatable = true,
		.parse = parse_listen,
		.print = print_listen,
		.values = "address with a port",
		.example = "127.0.0.1:5349",
		.help = "A further listener, such as one on loopback for a proxy.",
	},
	{
		.name = "proxy",
		CONFIG_LIST(front.proxies, front.proxy_count),
		.repeatable = true,
		.parse = parse_proxy,
		.print = print_proxy,
		.values = "address or prefix",
		.example = "127.0.0.1",
		.help = "Proxies that pass on the client's address by the PROXY protocol, version "
			"1 or 2.\n\n"
			"Each connection from a `proxy` address has to begin with a PROXY header, "
			"on every port. The relay accepts a PROXY header from no other address.",
	},
	{
		.name = "public-port",
		CONFIG_NUMBER(front.public_port, 1, 65535),
		.without = "443 or the first port",
		.example = "443",
		.help = "The TLS port that clients connect to at a proxy or a port forwarding. "
			"Only the URLs of credentials use it.\n\n"
			"Without this key, `relayctl credential` prints 443 if `proxy` is set or "
			"`port` includes 443.",
	},
	{
		.name = "min-tls-version",
		CONFIG_CHOICE(front.tls13_only, tls_versions),
		.usual = "1.2",
		.help = "The oldest TLS version that a client may use.",
	},
	{
		.name = "certificate",
		CONFIG_LIST(front.certificates, front.certificate_count),
		.without = "one that the relay makes",
		.repeatable = true,
		.parse = parse_certificate,
		.print = print_certificate,
		.walk = walk_certificates,
		.values = "`CHAIN KEY`, two PEM files",
		.example = "/etc/ssl/relay.pem /etc/ssl/relay.key",
		.help = "A [chain of certificates](tls.md#certificates) and its key.\n\n"
			"Browsers refuse the relay's default, self-signed certificate.",
		.details = "The server name that a client asks for may contain only letters, "
			   "digits, `-` and `.`, or the TLS handshake fails.",
	},
	{
		.name = "key-password",
		CONFIG_OWN(front.key_password),
		.free_text = true,
		.secret = true,
		.parse = parse_key_password,
		.walk = walk_key_password,
		.values = "text of up to 255 bytes",
		.example = "the password of the key",
		.help = "The password of each key in `certificate` that is encrypted.",
	},
	{
		.name = "metrics",
		CONFIG_OWN(front.metrics),
		.usual = "127.0.0.1:9478",
		.parse = parse_metrics,
		.print = print_metrics,
		.values = "address with a port, or `no` for nowhere",
		.help = "Where `relay-front` serves [metrics](monitoring.md#metrics) for "
			"Prometheus and health checks, even with `enabled = no`.\n\n"
			"The metrics have no password, so keep this address within your own "
			"network.",
	},
	{
		.name = "connections",
		CONFIG_NUMBER(front.connections, 1, CONNECTIONS_MAX),
		.usual = "100000",
		.help = "Maximum number of connections.",
	},
	{
		.name = "prefix-connections",
		CONFIG_NUMBER(front.prefix_connections, 1, CONNECTIONS_MAX),
		.usual = "4096",
		.help = "Maximum number of connections from one source network.",
	},
	{
		.name = "linger",
		CONFIG_NUMBER(front.linger, 0, LINGER_MAX),
		.usual = "3600",
		.values = "without a unit",
		.help = "Seconds that a `relay-front` goes on serving its connections after "
			"`systemctl reload relay-front` has replaced it.",
	},
	{
		.name = "threads",
		CONFIG_NUMBER(front.threads, 1, CONFIG_FRONT_THREADS_MAX),
		.usual = "1",
		.restart = CONFIG_RESTART_FRONT,
		.help = "Threads of `relay-front` that share the connections.",
	},
};

const struct config_section config_section_front = CONFIG_SECTION("front", keys);
