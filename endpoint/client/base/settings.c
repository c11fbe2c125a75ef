// SPDX-License-Identifier: BSD-3-Clause
// See settings.h.
#include "endpoint/client/base/settings.h"

#include "endpoint/client/base/private.h"
#include "endpoint/contact/app.h"

#include <errno.h>
#include <search.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPACE        " \t\r\n"
#define MEMBER(name) offsetof(struct settings, name), sizeof(settings_default.name)

const struct settings settings_default = {
	.limit = UINT64_MAX, .relay_after_ms = UINT32_MAX, .cover_interval_ms = 1000};

enum kind { SWITCH, NUMBER, PATH, ADDRESSES, SERVERS, KEY, APP, ID };

static const struct setting {
	const char *key;
	enum kind kind;
	size_t offset, size;
	uint64_t least, most;
} table[] = {
	{"app", APP, MEMBER(app), 0, 0}, {"ask", SWITCH, MEMBER(ask), 0, 0},
	{"cancel-echo", SWITCH, MEMBER(cancel_echo), 0, 0},
	{"cover-always", SWITCH, MEMBER(cover_always), 0, 0},
	{"cover-call", SWITCH, MEMBER(cover_call), 0, 0},
	{"cover-interval", NUMBER, MEMBER(cover_interval_ms), 10, 10000},
	{"dir", PATH, MEMBER(directory), 0, 0},
	{"direct-strangers", SWITCH, MEMBER(direct_strangers), 0, 0},
	{"duration", NUMBER, MEMBER(duration_s), 1, 604800},
	{"epoch", NUMBER, MEMBER(epoch_seconds), 2, UINT32_MAX},
	{"inbox", SWITCH, MEMBER(inbox), 0, 0}, {"introduce", SWITCH, MEMBER(introduce), 0, 0},
	{"known", SWITCH, MEMBER(known_only), 0, 0},
	{"limit", NUMBER, MEMBER(limit), 0, UINT64_MAX}, {"no-lan", SWITCH, MEMBER(no_lan), 0, 0},
	{"no-port-mapping", SWITCH, MEMBER(no_port_mapping), 0, 0},
	{"no-search", SWITCH, MEMBER(no_search), 0, 0}, {"once", SWITCH, MEMBER(once), 0, 0},
	{"media-type", PATH, MEMBER(media_type), 0, 0},
	{"message-id", ID, MEMBER(message_id), 0, 0},
	{"on-demand", SWITCH, MEMBER(on_demand), 0, 0},
	{"post-quantum", SWITCH, MEMBER(post_quantum), 0, 0},
	{"probe-rate", NUMBER, MEMBER(probe_rate), 1, 1000},
	{"prove-address", SWITCH, MEMBER(prove_address), 0, 0},
	{"quic", SWITCH, MEMBER(quic), 0, 0},
	{"relay", ADDRESSES, MEMBER(relay.address_count), 0, 0},
	{"relay-after", NUMBER, MEMBER(relay_after_ms), 0, 60000},
	{"relay-key", KEY, MEMBER(relay.has_key), 0, 0},
	{"relay-only", SWITCH, MEMBER(relay_only), 0, 0}, {"stun", SERVERS, MEMBER(stun), 0, 0},
	{"timeout", NUMBER, MEMBER(timeout_s), 1, 86400}, {"tokens", PATH, MEMBER(tokens), 0, 0},
	{"verbose", SWITCH, MEMBER(verbose), 0, 0},
	{"wait", NUMBER, MEMBER(wait_s), 0, 25}, // HTTPS gives up after 30 s of silence
};

bool settings_parse_addresses(const char *list, struct endpoint_contact_relay *relay)
{
	char word[ENDPOINT_CONTACT_NAME_MAX + 8];

	relay->address_count = 0;
	for (list += strspn(list, SPACE); *list != 0; list += strspn(list, SPACE)) {
		const size_t length = strcspn(list, SPACE);
		if (length >= sizeof(word) ||
			relay->address_count == ENDPOINT_CONTACT_ADDRESSES_MAX)
			return false;
		snprintf(word, sizeof(word), "%.*s", (int)length, list);
		struct endpoint_contact_address *address =
			&relay->addresses[relay->address_count++];
		if (endpoint_contact_address_parse(word, address) != 0 ||
			(address->name[0] == 0 && sodium_is_zero(address->transport.address,
							  sizeof(address->transport.address))))
			return false;
		list += length;
	}
	return relay->address_count > 0;
}

static int compare(const void *a, const void *b)
{
	return strcmp(a, b);
}

const char *client_keep_string(struct br *br, const char *text)
{
	char *copy = strdup(text);
	char *const *kept = copy != NULL ? tsearch(copy, &br->strings, compare) : NULL;

	if (kept == NULL || *kept != copy)
		free(copy);
	return kept != NULL ? *kept : NULL;
}

static bool parse_switch(const char *value, bool *out)
{
	static const char *const words[] = {"no", "yes", "0", "1", "false", "true", "off", "on"};

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		*out = i % 2 == 1;
		if (strcasecmp(value, words[i]) == 0)
			return true;
	}
	return false;
}

static bool parse_number(const struct setting *row, const char *value, void *out)
{
	char *end;

	errno = 0;
	const uint64_t wide = strtoull(value, &end, 10);
	const unsigned narrow = (unsigned)wide;
	if (row->size == sizeof(wide))
		memcpy(out, &wide, sizeof(wide));
	else
		memcpy(out, &narrow, sizeof(narrow));
	return value[0] >= '0' && value[0] <= '9' && errno == 0 && *end == 0 &&
	       wide >= row->least && wide <= row->most;
}

static bool parse(struct br *br, const struct setting *row, const char *value, struct settings *out)
{
	void *member = (char *)out + row->offset;
	size_t size;

	if (value == NULL) {
		memcpy(member, (const char *)&settings_default + row->offset, row->size);
		return true;
	}
	switch (row->kind) {
	case SWITCH:
		return parse_switch(value, member);
	case NUMBER:
		return parse_number(row, value, member);
	case ADDRESSES:
		return settings_parse_addresses(value, &out->relay);
	case SERVERS:
		return settings_parse_addresses(value, member);
	case APP:
		return app_tag_parse(value, member);
	case ID:
		return sodium_hex2bin(member, row->size, value, strlen(value), "-" SPACE, &size,
			       NULL) == 0 &&
		       size == row->size && !sodium_is_zero(member, size);
	case KEY:
		out->relay.has_key = true;
		return identity_key_parse(value, out->relay.key);
	default:
		*(const char **)member = client_keep_string(br, value);
		return *(const char **)member != NULL;
	}
}

int br_set(struct br *br, const char *key, const char *value)
{
	static const char *const wanted[] = {[SWITCH] = "yes or no",
		[PATH] = "a shorter path",
		[ADDRESSES] = "up to four HOST[:PORT]",
		[SERVERS] = "up to four HOST[:PORT]",
		[APP] = APP_ID_RULE,
		[ID] = "32 random hex digits or a UUID",
		[KEY] = "32 bytes in base64"};
	struct settings changed = br->base.settings;

	if (key == NULL)
		return client_refuse_null(br, "the key");
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		const struct setting *row = &table[i];
		if (strcasecmp(row->key, key) != 0)
			continue;
		if (parse(br, row, value, &changed)) {
			br->base.settings = changed;
			return BR_OK;
		}
		if (row->kind == NUMBER)
			return operation_fail(&br->base, BR_INVALID,
				REASON(SETTING_OUT_OF_RANGE, key, value, REASON_NUMBER(row->least),
					REASON_NUMBER(row->most)));
		return operation_fail(
			&br->base, BR_INVALID, REASON(BAD_SETTING, key, value, wanted[row->kind]));
	}
	return operation_fail(&br->base, BR_INVALID, REASON(UNKNOWN_SETTING, key));
}
