// SPDX-License-Identifier: BSD-3-Clause
// Warnings about a correct configuration. Apart from the rest of lib/config: this file formats
// addresses (the operator's own rules), which the dataplane must not be able to.

#include "lib/config/config.h"
#include "lib/config/keys.h"
#include "lib/config/typed.h"

#include "lib/net/address_text.h"
#include "lib/net/ranges.h"
#include "lib/net/special_ranges.h"

#include <stdarg.h>
#include <stdio.h>

enum {
	SECRET_ENOUGH = 16, // bytes; a client who holds one credential can try shorter ones offline
	PASSWORD_ENOUGH = 8,
	LABEL_SIZE = CONFIG_NAME_SIZE + 8,
};

// Counts warnings down to the wanted one.
struct search {
	unsigned left;
	char *text;
	bool found, for_log;
};

static void warn(struct search *search, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void warn(struct search *search, const char *format, ...)
{
	va_list arguments;

	if (search->found || search->left-- > 0)
		return;
	va_start(arguments, format);
	vsnprintf(search->text, CONFIG_WARNING_SIZE, format, arguments);
	va_end(arguments);
	search->found = true;
}

// No user's name reaches a log.
static const char *label_of_user(const struct search *search, const struct config *config,
	unsigned index, char label[static LABEL_SIZE])
{
	if (search->for_log)
		snprintf(label, LABEL_SIZE, "number %u", index + 1);
	else
		snprintf(label, LABEL_SIZE, "%s", config->turn.users[index].name);
	return label;
}

static void judge_turn(const struct config *config, struct search *search)
{
	char label[LABEL_SIZE];

	if (!config->turn.udp && !config->front.enabled)
		warn(search, "[turn] udp = no, and [front] is off, so no STUN or TURN client is "
			     "served: enable one of them");
	if ((!config->turn.udp || !config->turn.stun) && config->registration.enabled)
		warn(search,
			"[turn] udp or stun is off, so clients of [registration] cannot ask this "
			"relay for their addresses: enable both, or disable [registration]");
	if (!config->turn.enabled)
		return;
	if (config->turn.auth & CONFIG_AUTH_OPEN)
		warn(search, "[turn] auth = open: everybody may relay through this node");
	if (config->turn.permission_lifetime < CONFIG_PERMISSION_LIFETIME ||
		config->turn.channel_lifetime < CONFIG_CHANNEL_LIFETIME)
		warn(search, "[turn] permission-lifetime or channel-lifetime is below its default, "
			     "so calls stop until their clients renew: remove that line");
	for (unsigned i = 0; i < config->turn.secret_count; i++)
		if (strlen(config->turn.secrets[i]) < SECRET_ENOUGH)
			warn(search,
				"[turn] secret number %u has fewer than %d bytes: a user who holds "
				"one credential can guess it; generate a strong secret with "
				"openssl rand -hex 32",
				i + 1, SECRET_ENOUGH);
	for (unsigned i = 0; i < config->turn.user_count; i++)
		if (!config->turn.users[i].hashed &&
			strlen(config->turn.users[i].password) < PASSWORD_ENOUGH)
			warn(search, "[turn] user %s has a password of fewer than %d bytes",
				label_of_user(search, config, i, label), PASSWORD_ENOUGH);
}

static void judge_tenants(const struct config *config, struct search *search)
{
	const char *first = NULL;
	unsigned weak = 0;

	if (config->notes.unread_secret[0] != 0)
		warn(search,
			"%s; unusable secret files: %u; correct them, then run \"relayctl reload\"",
			config->notes.unread_secret, config->notes.unread_count);
	for (unsigned t = 0; t < config->turn.tenant_count; t++) {
		const struct config_tenant *tenant = &config->turn.tenants[t];
		for (unsigned i = 0; i < tenant->secret_count; i++)
			if (strlen(tenant->secrets[i]) < SECRET_ENOUGH && weak++ == 0)
				first = tenant->name;
	}
	if (first != NULL)
		warn(search,
			"[turn] tenant %s has a secret of fewer than %d bytes (%u such in all), "
			"which a user can guess: generate a strong secret with openssl rand -hex "
			"32",
			first, SECRET_ENOUGH, weak);
}

static void judge_credentials(const struct config *config, struct search *search)
{
	const struct net_endpoint *at = &config->credentials.listen;

	if (!config_has_api_key(config))
		return;
	if (at->port != 0 && !special_range_loopback(&at->address))
		warn(search,
			"[credentials] listen is not on loopback, so API keys cross the network "
			"unencrypted: remove that line, and use HTTPS at a port of [front]");
	if (at->port == 0 && !config->front.enabled)
		warn(search, "[credentials] listen = no, and [front] is off, so no API key can be "
			     "used: enable one of them");
}

static void judge_address(const struct config *config, struct search *search)
{
	bool ipv4 = false;

	for (unsigned i = 0; i < config->address.listen_count; i++)
		ipv4 = ipv4 || config->address.listen[i].family == NET_IPV4;
	if (config->turn.enabled && config_default_family(config) == NET_IPV6)
		warn(search, "browsers get IPv6 relayed addresses and cannot reach IPv4 peers: %s",
			ipv4 ? "remove [turn] default-family if that is not intended"
			     : "if this machine has an IPv4 address, add it to [address] listen");
}

// Relayed clients reach each other at the relay's own address, by either of its names.
static void judge_own(const struct net_address *own, const struct net_range *denied, unsigned count,
	struct search *search)
{
	char text[NET_ADDRESS_TEXT_SIZE];

	if (net_ranges_cover(denied, count, &(struct net_range){*own, *own}))
		warn(search,
			"[peers] deny includes %s, this relay's own address, so two of its clients "
			"cannot reach each other: split the denied range so that it leaves out "
			"this address",
			net_address_format(own, text));
}

static void judge_peers(const struct config *config, struct search *search)
{
	struct net_range denied[CONFIG_RULES_MAX];

	memcpy(denied, config->peers.deny, config->peers.deny_count * sizeof(*denied));
	const unsigned count = net_ranges_merge(denied, config->peers.deny_count);
	for (unsigned i = 0; i < config->address.listen_count; i++) {
		if (config_is_for_programs(config, i))
			continue;
		judge_own(&config->address.listen[i], denied, count, search);
		if (config->address.external_name[i][0] == 0)
			judge_own(&config->address.external[i], denied, count, search);
	}
	for (unsigned i = 0; i < config->peers.allow_count && !search->found; i++) {
		const struct net_range *range = &config->peers.allow[i];
		char first[NET_ADDRESS_TEXT_SIZE], last[NET_ADDRESS_TEXT_SIZE];
		const char *name = NULL;
		if (net_ranges_cover(denied, count, range))
			warn(search,
				"[peers] allow %s-%s does nothing, because deny includes it and "
				"takes precedence: split the denied range around it",
				net_address_format(&range->first, first),
				net_address_format(&range->last, last));
		else if (special_range_denied(&range->first, &name) ||
			 special_range_denied(&range->last, &name))
			warn(search,
				"[peers] allow opens %s-%s, a special-purpose range (%s): clients "
				"can reach hosts in that range through this relay",
				net_address_format(&range->first, first),
				net_address_format(&range->last, last), name);
	}
}

static void judge_federation(const struct config *config, struct search *search)
{
	if (config->federation.peer_count > 0 && config->federation.mode == CONFIG_FEDERATION_OFF)
		warn(search, "[federation] peer does nothing with mode = off: set mode = closed to "
			     "allow trunks to these relays only");
	if (config->federation.seed_count > 0 && config->federation.mode != CONFIG_FEDERATION_OPEN)
		warn(search,
			"[federation] seed does nothing with mode = %s: only an open relay "
			"joins a mesh",
			config->federation.mode == CONFIG_FEDERATION_OFF ? "off" : "closed");
}

// Tells whether a mailto: or https: URL names a domain that can exist on the Internet.
static bool has_public_domain(const char *url)
{
	static const char *const reserved[] = {
		"localhost", "local", "invalid", "test", "example", "internal"};
	const char *host = strchr(url, url[0] == 'm' ? '@' : '/');

	if (host == NULL)
		return false;
	host += strspn(host, "@/");
	const char *dot = memrchr(host, '.', strcspn(host, ":/"));
	if (dot == NULL)
		return false;
	const size_t length = strcspn(dot + 1, ":/");
	for (size_t i = 0; i < sizeof(reserved) / sizeof(*reserved); i++)
		if (strlen(reserved[i]) == length && strncasecmp(dot + 1, reserved[i], length) == 0)
			return false;
	return length > strspn(dot + 1, "0123456789");
}

static void judge_push(const struct config *config, struct search *search)
{
	if (config->push.enabled && !has_public_domain(config->push.contact))
		warn(search, "[push] contact is missing or has no public domain, so Apple may "
			     "refuse pushes for Safari: set it to your mailto: or https: address");
}

// What was typed so that it may mean something else. The value itself is not told: it may be a
// secret.
static void judge_notes(const struct config *config, struct search *search)
{
	if (config->notes.doubt_count == 1)
		warn(search, "%s", config->notes.doubt);
	else if (config->notes.doubt_count > 1)
		warn(search, "%s (the first of %u doubtful values)", config->notes.doubt,
			config->notes.doubt_count);
	for (unsigned i = 0; i < config->notes.count; i++) {
		const struct config_note *note = &config->notes.list[i];
		char place[64];
		snprintf(place, sizeof(place), "line %u: [%s] %s", note->line,
			config_key_section(note->key), config_key_name(note->key));
		switch (note->kind) {
		case CONFIG_NOTE_QUOTES:
			warn(search, "%s: the quotes around the value are not part of it", place);
			break;
		case CONFIG_NOTE_QUOTE:
			warn(search,
				"%s: the quote at one end is part of the value; delete the quote "
				"if that is not intended",
				place);
			break;
		case CONFIG_NOTE_SEMICOLON:
			warn(search,
				"%s: the %c at the end is part of the value; delete it, or put the "
				"value in quotes to keep it",
				place, (char)note->character);
			break;
		case CONFIG_NOTE_UNSEEN:
			warn(search,
				"%s: holds a %s (U+%04X), which is invisible; retype the value if "
				"that is not intended",
				place, typed_unseen_name(note->character), note->character);
			break;
		}
	}
}

static bool find(const struct config *config, struct search *search)
{
	judge_turn(config, search);
	judge_tenants(config, search);
	judge_credentials(config, search);
	judge_address(config, search);
	judge_peers(config, search);
	judge_federation(config, search);
	judge_push(config, search);
	judge_notes(config, search);
	return search->found;
}

bool config_warning(
	const struct config *config, unsigned index, char text[static CONFIG_WARNING_SIZE])
{
	return find(config, &(struct search){.left = index, .text = text});
}

bool config_warning_for_log(
	const struct config *config, unsigned index, char text[static CONFIG_WARNING_SIZE])
{
	return find(config, &(struct search){.left = index, .text = text, .for_log = true});
}
