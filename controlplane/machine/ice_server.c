// SPDX-License-Identifier: BSD-3-Clause
// See ice_server.h.
#include "controlplane/machine/ice_server.h"

#include "controlplane/machine/test_page.h"
#include "lib/net/address_text.h"
#include "lib/wire/stun_integrity.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool is_usable(const char *user)
{
	for (const char *c = user; *c; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			return false;
	json_t *text = json_string(user); // fails unless the name is UTF-8
	const bool is_text = text != nullptr;
	json_decref(text);
	return is_text && strlen(user) <= ICE_USER_MAX;
}

bool ice_credential_make(
	const char *secret, const char *user, uint64_t expiry_s, struct ice_credential *out)
{
	if (!is_usable(user))
		return false;
	// The expiry comes first, so that no user can pose as one (turn/rest_name.h).
	snprintf(out->name, sizeof(out->name), "%" PRIu64 "%s%s", expiry_s, *user ? ":" : "", user);
	stun_rest_password(secret, out->name, strlen(out->name), out->password);
	out->expiry_s = expiry_s;
	return true;
}

const struct net_address *ice_server_address(const struct config *config, unsigned listen)
{
	const struct net_address *external = &config->address.external[listen];
	return external->family != NET_UNSPECIFIED ? external : &config->address.listen[listen];
}

uint16_t ice_server_plain_port(const struct config *config)
{
	return config->turn.udp ? config->address.port : (uint16_t)test_page_tcp_port(config);
}

static const char *write_url(const struct config *config, unsigned i, char url[static ICE_URL_SIZE])
{
	const char *transport = config->turn.udp ? "udp" : "tcp";
	const struct net_endpoint endpoint = {
		.address = *ice_server_address(config, i), .port = ice_server_plain_port(config)};
	char text[NET_ENDPOINT_TEXT_SIZE];

	if (config->address.external_name[i][0] != 0)
		snprintf(url, ICE_URL_SIZE, "turn:%s:%u?transport=%s",
			config->address.external_name[i], endpoint.port, transport);
	else
		snprintf(url, ICE_URL_SIZE, "turn:%s?transport=%s",
			net_endpoint_format(&endpoint, text), transport);
	return url;
}

json_t *ice_server_urls(const struct config *config)
{
	json_t *urls = json_array();
	char url[ICE_URL_SIZE], turns[TEST_PAGE_URL_SIZE];
	const enum config_role role =
		config->address.entrance_count ? CONFIG_ROLE_ENTRANCE : CONFIG_ROLE_OWN;

	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (config_role_of(config, i) == role)
			json_array_append_new(urls, json_string(write_url(config, i, url)));
	if (config->front.enabled) {
		test_page_turns_url(config, turns);
		json_array_append_new(urls, json_string(turns));
	}
	return urls;
}

json_t *ice_server_make(json_t *urls, const struct ice_credential *credential)
{
	return json_pack("{so ss ss}", "urls", urls, "username", credential->name, "credential",
		credential->password);
}
