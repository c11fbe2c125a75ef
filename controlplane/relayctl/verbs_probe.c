// SPDX-License-Identifier: BSD-3-Clause
// probe: tests a relay from another machine (outside.h), at each of its addresses and transports.

#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/outside.h"
#include "controlplane/relayctl/relayctl.h"
#include "lib/net/address_text.h"
#include "lib/net/socket_endpoint.h"
#include "lib/text/decode.h"

#include <sodium.h>

#include <netdb.h>
#include <string.h>

enum { HTTPS_PORT = 443, PASSWORD_SIZE = 512 };

static const char *const transports[] = {
	[SERVER_UDP] = "udp", [SERVER_TCP] = "tcp", [SERVER_TLS] = "tls"};

struct results {
	json_t *list; // NULL: they are printed as they come
	unsigned failed;
};

static void add(const struct outside *test, const char *check, const char *result,
	const char *cause, const char *text)
{
	const struct results *results = test->context;
	const char *transport = transports[test->server.transport];
	char at[NET_ENDPOINT_TEXT_SIZE] = "-";

	if (test->at.port != 0)
		net_endpoint_format(&test->at, at);
	if (results->list != NULL) {
		json_array_append_new(results->list,
			json_pack("{s:s,s:s?,s:s,s:s,s:s?,s:s}", "transport", transport, "address",
				test->at.port != 0 ? at : NULL, "check", check, "result", result,
				"cause", cause, "text", text));
		return;
	}
	printf("%-7s  %s %s  %s: %s\n", result, transport, at, check, text);
	fflush(stdout);
}

static void tell(const struct outside *test, const char *check, const char *cause, const char *text)
{
	struct results *results = test->context;

	if (cause != nullptr && strcmp(check, OUTSIDE_CHECK_APPS) == 0) {
		add(test, check, "warning", cause, text);
		return;
	}
	results->failed += cause != NULL;
	add(test, check, cause != NULL ? "failed" : "ok", cause, text);
}

// A machine without IPv6 can still test a relay that has both families.
static void test_addresses(struct outside *test, const struct addrinfo *list)
{
	bool has_run = false;

	for (; list != NULL; list = list->ai_next) {
		socket_endpoint_read((const struct sockaddr_storage *)list->ai_addr, &test->at);
		test->at.port = test->server.port;
		if (!outside_link_has_route(&test->at)) {
			add(test, "connection", "skipped", NULL, "this machine has no route there");
			continue;
		}
		outside_run(test);
		has_run = true;
	}
	if (!has_run)
		outside_tell(test, "connection", "no_route",
			"no address of %s was tested: run this on a machine that reaches one",
			test->server.host);
}

static void test_server(struct outside *test)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *list;
	const int error = getaddrinfo(test->server.host, NULL, &hints, &list);

	test->at = (struct net_endpoint){0};
	if (error != 0) {
		outside_tell(test, "connection", "no_address",
			"%s has no address (%s): check the name and its DNS records",
			test->server.host, gai_strerror(error));
		return;
	}
	test_addresses(test, list);
	if (!test->server.names_transport) {
		test->server.transport = SERVER_TCP;
		test_addresses(test, list);
		test->server.transport = SERVER_TLS;
		test->server.port = HTTPS_PORT;
		test_addresses(test, list);
	}
	freeaddrinfo(list);
}

// Returns the first line of standard input without its line end, or NULL.
static const char *read_password(char line[static PASSWORD_SIZE])
{
	memset(line, 0, PASSWORD_SIZE);
	if (fgets(line, PASSWORD_SIZE, stdin) == NULL)
		return NULL;
	// fgets does not tell the length, so the zeros behind the line are decoded, too.
	struct text text = text_decode(line, PASSWORD_SIZE, TEXT_UTF8_OR_UTF16);
	const size_t length = text.at != nullptr ? strcspn(text.at, "\r\n") : PASSWORD_SIZE;
	if (length < PASSWORD_SIZE) {
		memmove(line, text.at, length);
		line[length] = 0;
	}
	text_free(&text);
	return length < PASSWORD_SIZE ? line : nullptr;
}

int relayctl_probe(const struct relayctl_options *options)
{
	struct results results = {0};
	struct outside test = {.user = options->user,
		.password = options->password,
		.tell = tell,
		.context = &results};
	char line[PASSWORD_SIZE];

	for (unsigned i = 0; i < options->word_count; i++)
		if (server_name_parse(options->words[i], &test.server) != 0) {
			relayctl_complain("probe: \"%.100s\" is not a server; expected HOST, "
					  "HOST:PORT, or a turn: or turns: URL",
				options->words[i]);
			return RELAYCTL_USAGE;
		}
	if (sodium_init() < 0)
		return relayctl_complain("probe: this machine has no source of random numbers");
	if (test.password != NULL && strcmp(test.password, "-") == 0 &&
		(test.password = read_password(line)) == NULL)
		return relayctl_complain("probe: standard input has no password");
	results.list = options->json ? json_array() : NULL;
	for (unsigned i = 0; i < options->word_count; i++) {
		(void)server_name_parse(options->words[i], &test.server);
		test_server(&test);
	}
	sodium_memzero(line, sizeof(line));
	if (options->json && relayctl_json_answer(json_pack("{s:b,s:o}", "ok", results.failed == 0,
				     "checks", results.list)) != RELAYCTL_OK)
		return RELAYCTL_FAILED;
	return results.failed == 0 ? RELAYCTL_OK : RELAYCTL_FAILED;
}
