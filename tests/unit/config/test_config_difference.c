// SPDX-License-Identifier: BSD-3-Clause
// Differences of two configurations: every key of the file has a row, every member of struct config
// belongs to exactly one, and a changed value is noticed by its own key and no other.
#include "lib/config/difference.h"
#include "lib/config/schema.h"
#include "tests/unit/fixtures/config_text.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

// A line per key: its value in one file and in the other. NULL: not given there.
static const struct change {
	const char *section, *key, *before, *after;
	unsigned restart;
} changes[] = {
	{"node", "name", "one", "other", 0},
	{"node", "region", "one", "other", 0},
	{"node", "region", NULL, "other", 0},
	{"node", "state", "/var/lib/a", "/var/lib/b", CONFIG_RESTART_CONTROLPLANE},
	{"node", "run", "/run/a", "/run/b", CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE},
	{"node", "bandwidth", "5Gbit", "6Gbit", 0},
	{"node", "log", "notice", "debug", 0},
	{"dataplane", "port", "af_xdp:eth0", "af_xdp:eth1", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "port", "memif:/run/x,id=1", "memif:/run/x,id=2", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "port", "memif:/run/x", "memif:/run/x,role=server", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "port", "tap:a,queues=1", "tap:a,queues=2", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "port", "tap:a,kernel=b", "tap:a,kernel=c", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "workers", "2", "3", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "cores", "0,1", "0,2", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "hugepages", "yes", "no", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "routes", "1024", "1025", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "memory", "64", "65", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "mappings", "1001", "1002", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "allocations", "1000", "1001", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "idle", "poll", "sleep", 0},
	{"dataplane", "latency", "0", "1", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "real-time", "no", "yes", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "keep-calls", "yes", "no", CONFIG_RESTART_DATAPLANE},
	{"dataplane", "channel-cache", "auto", "no", CONFIG_RESTART_DATAPLANE},
	{"address", "listen", "192.0.2.2", "192.0.2.3",
		CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE},
	{"address", "listen", NULL, "192.0.2.3",
		CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE},
	{"address", "external", "203.0.113.8", "203.0.113.9", 0},
	{"address", "external", "a.example.org", "b.example.org", 0},
	{"address", "external", NULL, "203.0.113.9", 0},
	{"address", "port", "3000", "3001", CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE},
	{"address", "entrance-delay", "3", "4", 0},
	{"address", "relay", "192.0.2.11", "192.0.2.12", CONFIG_RESTART_BOTH},
	{"address", "loopback", "no", "yes", CONFIG_RESTART_BOTH},
	{"address", "machine", "192.0.2.11", "192.0.2.12", 0},
	{"address", "stun-ports", "3", "4", CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE},
	{"address", "alternate-port", "3000", "3001",
		CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE},
	{"address", "relay-ports", "50000-50009", "50001-50009", 0},
	{"address", "relay-ports", "50000-50009", "50000-50010", 0},
	{"turn", "realm", "one", "other", 0},
	{"turn", "auth", "static", "static rest", 0},
	{"turn", "secret", "first", "second", 0},
	{"turn", "secret", NULL, "second", 0},
	{"turn", "user", "alice:one", "alice:two", 0},
	{"turn", "user", "alice:one", "alic:eone", 0},
	{"turn", "user", NULL, "alice:one", 0},
	{"turn", "user-file", "/a", "/b", 0},
	{"turn", "secret-file", "/a", "b", 0},
	{"turn", "tenant", "a secret=one", "a secret=two", 0},
	{"turn", "tenant", "a secret=one", "a secret=one quota=1", 0},
	{"turn", "allocation-bandwidth", "1Mbit", "2Mbit", 0},
	{"turn", "bandwidth", "5Gbit", "6Gbit", 0},
	{"turn", "channels", "rfc8656", "rfc5766", 0},
	{"turn", "max-lifetime", "700", "701", 0},
	{"turn", "permission-lifetime", "7", "8", 0},
	{"turn", "channel-lifetime", "7", "8", 0},
	{"turn", "nonce-lifetime", "7", "8", 0},
	{"turn", "security-features", "yes", "no", 0},
	{"turn", "udp", "yes", "no", 0},
	{"turn", "stun", "yes", "no", 0},
	{"turn", "icmp-errors", "yes", "no", 0},
	{"turn", "watch", "yes", "no", 0},
	{"turn", "credential-grace", "7", "8", 0},
	{"turn", "quota", "7", "8", 0},
	{"turn", "quota", "auto", "64", 0},
	{"turn", "prefix-quota", "7", "8", 0},
	{"turn", "total-quota", "7", "8", 0},
	{"turn", "enabled", "yes\n[registration]\nenabled = no", "no", 0},
	{"turn", "default-family", "auto", "ipv4", 0},
	{"turn", "redirect", "udp", "no", 0},
	{"turn", "alternate-server", "192.0.2.7", "192.0.2.7 tls", 0},
	{"peers", "allow", "10.0.0.0/8", "10.0.0.0/9", 0},
	{"peers", "allow", NULL, "10.0.0.0/9", 0},
	{"peers", "deny", "10.0.0.0-10.0.0.7", "10.0.0.0-10.0.0.8", 0},
	{"guard", "block", "10.0.0.0/8", "10.0.0.0/9", 0},
	{"turn", "block-user", "eve", "mallory", 0},
	{"guard", "block", NULL, "10.0.0.0/9", 0},
	{"guard", "allow", "10.0.0.0/8", "11.0.0.0/8", 0},
	{"guard", "reply-bytes", "2000", "2001", 0},
	{"guard", "unallocated", "kernel", "drop", CONFIG_RESTART_DATAPLANE},
	{"guard", "punts", "7", "8", 0},
	{"guard", "punts-with-allocation", "7", "8", 0},
	{"guard", "punts-total", "7", "8", 0},
	{"guard", "new-allocations", "7", "8", 0},
	{"registration", "enabled", "yes", "no", 0},
	{"registration", "admission", "open", "pow", 0},
	{"registration", "lease", "60", "61", 0},
	{"registration", "keepalive", "7", "8", 0},
	{"registration", "epoch", "2", "3", CONFIG_RESTART_CONTROLPLANE},
	{"registration", "leases", "7", "8", CONFIG_RESTART_DATAPLANE},
	{"registration", "handles", "6", "8", CONFIG_RESTART_DATAPLANE},
	{"registration", "sender-bytes", "3000", "3001", 0},
	{"registration", "address-bytes", "3000", "3001", 0},
	{"registration", "new-leases", "7", "8", 0},
	{"registration", "puzzle-above", "7", "8", 0},
	{"registration", "rooms", "7", "8", 0},
	{"registration", "seats", "7", "9", 0},
	{"turn", "tenant", "a secret=one api-key=0123456789abcdef",
		"a secret=one api-key=0123456789abcdeg", 0},
	{"credentials", "api-key", "0123456789abcdef", "0123456789abcdeg", 0},
	{"credentials", "listen", NULL, "no", 0},
	{"credentials", "lifetime", "60", "61", 0},
	{"credentials", "rate", "7", "8", 0},
	{"front", "key-password", "one", "other", 0},
	{"front", "enabled", "no", "yes", 0},
	{"front", "port", "443", "443 3478", 0},
	{"front", "certificate", "/a /b", "/a /c", 0},
	{"front", "certificate", NULL, "/a /c", 0},
	{"front", "metrics", "127.0.0.1:1", "127.0.0.1:2", 0},
	{"front", "metrics", NULL, "no", 0},
	{"front", "connections", "7", "8", 0},
	{"front", "prefix-connections", "7", "8", 0},
	{"front", "listen", "127.0.0.1:1", "127.0.0.1:2", 0},
	{"front", "proxy", "10.0.0.0/8", "10.0.0.0/9", 0},
	{"front", "public-port", "443", "8443", 0},
	{"front", "min-tls-version", "1.2", "TLSv1.3", 0},
	{"front", "linger", "7", "8", 0},
	{"front", "threads", "7", "8", CONFIG_RESTART_FRONT},
	{"services", "enabled", "no\n[registration]\nenabled = yes", "yes", 0},
	{"services", "listen", "127.0.0.1:7", "127.0.0.1:8", 0},
	{"services", "source-mib", "7", "8", 0},
	{"names", "enabled", "no", "yes", 0},
	{"names", "asks", "7", "8", 0},
	{"names", "puzzle", "7", "8", 0},
	{"names", "last-writer", "org.example.a", "org.example.b", 0},
	{"store", "folder", "/a", "/b", 0},
	{"store", "size", "7", "8", 0},
	{"store", "reserve", "7", "8", 0},
	{"store", "blobs", "7", "8", 0},
	{"store", "rados", "/a one", "/a two", CONFIG_RESTART_CONTROLPLANE},
	{"push", "enabled", "no", "yes", 0},
	{"push", "contact", "mailto:a@example.org", "https://example.org", 0},
	{"push", "delay", "7", "8", 0},
	{"push", "apns", "TEAM123456 KEY1234567 /a b", "TEAM123456 KEY1234567 /a c", 0},
	{"push", "fcm", "/a", "/b", 0},
	{"push", "gateway", "https://a", "https://b", 0},
	{"push", "allow", "10.0.0.0/8", "10.0.0.0/9", 0},
	{"push", "deny", "10.0.0.0/8", "10.0.0.0/9", 0},
	{"push", "ca", "/a", "/b", 0},
	{"push", "apns-url", "https://a", "https://b", 0},
	{"push", "fcm-url", "https://a", "https://b", 0},
	{"letters", "days", "7", "8", 0},
	{"letters", "count", "7", "8", 0},
	{"letters", "kib", "17", "18", 0},
	{"tokens", "issue", "no", "yes", CONFIG_RESTART_CONTROLPLANE},
	{"tokens", "spent", "7", "8", CONFIG_RESTART_CONTROLPLANE},
	{"relays", "relay", "a - " KEY_A " 192.0.2.1", "b - " KEY_A " 192.0.2.1", 0},
	{"relays", "relay", "a b " KEY_A " 192.0.2.1", "a c " KEY_A " 192.0.2.1", 0},
	{"relays", "relay", "a b " KEY_A " 192.0.2.1", "a b " KEY_B " 192.0.2.1", 0},
	{"relays", "relay", "a b " KEY_A " 192.0.2.1", "a b " KEY_A " 192.0.2.1:1", 0},
	{"relays", "relay", "a b " KEY_A " 192.0.2.1", "a b " KEY_A " 192.0.2.1 192.0.2.2", 0},
	{"relays", "relay", NULL, "a b " KEY_A " 192.0.2.1", 0},
	{"federation", "mode", "closed", "open", 0},
	{"federation", "peer", KEY_A " 192.0.2.1", KEY_B " 192.0.2.1", 0},
	{"federation", "peer", KEY_A " 192.0.2.1", KEY_A " 192.0.2.2", 0},
	{"federation", "peer", KEY_A " 192.0.2.1", KEY_A, 0},
	{"federation", "refuse", KEY_A, KEY_B, 0},
	{"federation", "trunks", "1", "2", 0},
	{"federation", "trunk-bytes", "4096", "4097", 0},
	{"federation", "seed", KEY_A " 192.0.2.1", KEY_A " 192.0.2.2", 0},
	{"federation", "seed", NULL, KEY_A " 192.0.2.1", 0},
	{"federation", "private", "no", "yes", 0},
	{"federation", "operator", "a", "b", 0},
	{"federation", "anchor", "yes", "no", 0},
	{"federation", "reservations", "1", "2", 0},
	{"federation", "transit-bytes", "4096", "4097", 0},
	{"onion", "circuits", "0", "1", 0},
	{"onion", "creations", "1", "2", 0},
	{"onion", "boxes", "1", "2", 0},
	{"onion", "delay", "1", "2", 0},
};
enum { CHANGES = sizeof(changes) / sizeof(changes[0]) };

// The file around one key; what the key needs beside it is there in both versions.
static struct config *parse_with(const struct change *change, const char *value)
{
	char text[2048], line[256] = "", error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	bool is_auth = strcmp(change->key, "auth") == 0;
	bool is_port = strcmp(change->section, "dataplane") == 0 && !strcmp(change->key, "port");
	if (value != NULL)
		snprintf(
			line, sizeof(line), "[%s]\n%s = %s\n", change->section, change->key, value);
	snprintf(text, sizeof(text),
		"[dataplane]\n%s[address]\nlisten = 192.0.2.1\n"
		"[turn]\nauth = static rest\nuser = bob:pass\nsecret = shared\n%s",
		is_port ? "" : "port = ring\n", line);
	// "auth = static" with a secret is refused: leave it out for that key.
	if (is_auth) {
		snprintf(text, sizeof(text),
			"[dataplane]\nport = ring\n[address]\nlisten = 192.0.2.1\n"
			"[turn]\nuser = bob:pass\n%s%s",
			strstr(value, "rest") ? "secret = shared\n" : "", line);
	}
	if (config_parse(text, "test", &config, error) != 0)
		fail_msg("%s: %s", error, text);
	return config;
}

static void test_every_key_has_a_row_and_a_line(void **state)
{
	(void)state;
	assert_true(config_keys() <= CONFIG_KEYS_MAX); // relayctl reload takes all
	for (unsigned key = 0; key < config_keys(); key++) {
		const char *section = config_key_section(key), *name = config_key_name(key);
		assert_int_equal(config_key_find(section, name), key);
		bool found = false;
		for (unsigned i = 0; i < CHANGES; i++)
			if (!strcmp(changes[i].section, section) && !strcmp(changes[i].key, name)) {
				assert_int_equal(config_key_restart(key), changes[i].restart);
				found = true;
			}
		if (!found)
			fail_msg("[%s] %s has no line in this test", section, name);
	}
	assert_int_equal(config_key_find("turn", "workers"), -1);
	assert_int_equal(config_key_find("no", "quota"), -1);
}

#if defined(__GNUC__) && !defined(__clang__)
static bool part_covers(const struct config_part *part, size_t offset)
{
	return offset >= part->offset && offset - part->offset < part->size;
}

// What is neither padding nor part of a key would change without anybody noticing. gcc 12 misses
// padding in a struct this large, so it is asked section by section; between two sections there is
// nothing but padding.
#define SECTION(name)                                                                              \
	do {                                                                                       \
		memset(&config->name, 0xFF, sizeof(config->name));                                 \
		__builtin_clear_padding(&config->name);                                            \
		sections += sizeof(config->name);                                                  \
	} while (0)

static void test_every_member_belongs_to_one_key(void **state)
{
	(void)state;
	struct config *config = calloc(1, sizeof(*config));
	size_t sections = 0;
	assert_non_null(config);
	SECTION(node);
	SECTION(dataplane);
	SECTION(address);
	SECTION(turn);
	SECTION(peers);
	SECTION(guard);
	SECTION(registration);
	SECTION(tokens);
	SECTION(relays);
	SECTION(federation);
	SECTION(onion);
	SECTION(front);
	SECTION(credentials);
	SECTION(services);
	SECTION(store);
	SECTION(push);
	SECTION(names);
	SECTION(letters);
	sections += sizeof(config->notes); // about the file, no key's
	// Less than the alignment between any two of them: none is missing above.
	assert_true(sizeof(*config) - sections < 8 * _Alignof(struct config));
	const uint8_t *bytes = (const uint8_t *)config;
	for (size_t offset = 0; offset < sizeof(*config); offset++) {
		unsigned owners = 0;
		for (unsigned key = 0; key < config_keys(); key++)
			owners += part_covers(&config_key_row(key)->value, offset) ||
				  part_covers(&config_key_row(key)->count, offset);
		if (bytes[offset] == 0xFF && owners != 1)
			fail_msg("byte %zu of struct config belongs to %u keys: a new member wants "
				 "a row in lib/config/section_*.c",
				offset, owners);
	}
	free(config);
}
#endif

static void test_only_the_changed_key_differs(void **state)
{
	(void)state;
	for (unsigned i = 0; i < CHANGES; i++) {
		struct config *before = parse_with(&changes[i], changes[i].before);
		struct config *again = parse_with(&changes[i], changes[i].before);
		struct config *after = parse_with(&changes[i], changes[i].after);
		int changed = config_key_find(changes[i].section, changes[i].key);
		assert_true(changed >= 0);
		for (unsigned key = 0; key < config_keys(); key++) {
			assert_false(config_key_differs(key, before, again));
			bool expected = (int)key == changed;
			// Without a realm of its own it is the name; "auth" comes with its secret.
			if (!strcmp(changes[i].key, "name") &&
				!strcmp(config_key_name(key), "realm"))
				expected = true;
			if (!strcmp(changes[i].key, "auth") &&
				!strcmp(config_key_name(key), "secret"))
				expected = true;
			if (config_key_differs(key, before, after) != expected)
				fail_msg("%s: %s -> %s: [%s] %s %s", changes[i].key,
					changes[i].before ? changes[i].before : "nothing",
					changes[i].after, config_key_section(key),
					config_key_name(key),
					expected ? "does not differ" : "differs");
		}
		config_free(before);
		config_free(again);
		config_free(after);
	}
}

// What an earlier, longer value left behind the end is no difference.
static void test_text_ends_at_its_end(void **state)
{
	(void)state;
	struct config *a = parse_with(&changes[0], "same"), *b = parse_with(&changes[0], "same");
	unsigned key = (unsigned)config_key_find("node", "name");
	memset(b->node.name + 5, 'x', 20);
	assert_false(config_key_differs(key, a, b));
	memset(b->node.name, 'x', sizeof(b->node.name)); // without an end
	assert_true(config_key_differs(key, a, b));
	config_free(a);
	config_free(b);
}

static void test_digests(void **state)
{
	(void)state;
	const uint8_t one[16] = {1}, two[16] = {2};
	uint8_t a[CONFIG_DIGEST_SIZE], b[CONFIG_DIGEST_SIZE];
	unsigned key = (unsigned)config_key_find("dataplane", "workers");
	struct config *config = parse_with(&changes[0], "same");
	config_key_digest(key, config, one, a);
	config_key_digest(key, config, one, b);
	assert_memory_equal(a, b, sizeof(a));
	config_key_digest(key, config, two, b);
	assert_memory_not_equal(a, b, sizeof(a));
	config->dataplane.workers++;
	config_key_digest(key, config, one, b);
	assert_memory_not_equal(a, b, sizeof(a));
	config_free(config);
}

// A reload keeps the old listen addresses, and takes external ones over at once: each stays with
// its listen address, wherever the new file has that.
static void test_external_addresses_follow_their_listen_addresses(void **state)
{
	(void)state;
	unsigned listen = (unsigned)config_key_find("address", "listen");
	unsigned external = (unsigned)config_key_find("address", "external");
	struct config *running = parse(DATAPLANE TURN "[address]\n"
						      "listen = 10.0.0.1 external=203.0.113.1\n"
						      "listen = 10.0.0.2 external=203.0.113.2\n"
						      "listen = 10.0.0.3\n");
	struct config *next = parse(DATAPLANE TURN "[address]\n"
						   "listen = 10.0.0.9 external=203.0.113.9\n"
						   "listen = 10.0.0.3 external=203.0.113.3\n"
						   "listen = 10.0.0.1 external=203.0.113.7\n");
	config_key_copy(listen, next, running);
	assert_int_equal(next->address.listen_count, 3);
	assert_int_equal(next->address.external[0].bytes[3], 7);
	assert_int_equal(next->address.external[1].bytes[3], 2);
	assert_int_equal(next->address.external[2].bytes[3], 3);
	assert_true(config_key_differs(external, running, next));
	config_free(running);
	config_free(next);
}

static void test_copy(void **state)
{
	(void)state;
	for (unsigned i = 0; i < CHANGES; i++) {
		struct config *before = parse_with(&changes[i], changes[i].before);
		struct config *after = parse_with(&changes[i], changes[i].after);
		unsigned key = (unsigned)config_key_find(changes[i].section, changes[i].key);
		if (strcmp(changes[i].key, "user") != 0 && strcmp(changes[i].key, "tenant") != 0) {
			config_key_copy(key, after, before);
			assert_false(config_key_differs(key, before, after));
		}
		config_free(before);
		config_free(after);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_key_has_a_row_and_a_line),
#if defined(__GNUC__) && !defined(__clang__)
		cmocka_unit_test(test_every_member_belongs_to_one_key),
#endif
		cmocka_unit_test(test_only_the_changed_key_differs),
		cmocka_unit_test(test_text_ends_at_its_end),
		cmocka_unit_test(test_digests),
		cmocka_unit_test(test_external_addresses_follow_their_listen_addresses),
		cmocka_unit_test(test_copy),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
