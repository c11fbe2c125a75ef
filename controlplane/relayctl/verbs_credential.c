// SPDX-License-Identifier: BSD-3-Clause
// credential: makes a time-limited credential of the configuration's first secret, for a test.
// Needs no running relay.

#include "controlplane/machine/ice_server.h"
#include "controlplane/machine/test_page.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"
#include "lib/config/config.h"
#include "lib/log/shell_word.h"
#include "lib/net/address_text.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { LIFETIME_S = 3600 };

// Prints the command that tests all URLs of the ICE server, and TCP beside each one for UDP.
static void print_probe(const struct config *config, const struct ice_credential *credential)
{
	json_t *urls = ice_server_urls(config);

	printf("\nTo test the firewall, the NAT and the certificate, run this on another machine:\n"
	       "  relayctl probe --user %s --password %s",
		SHELL_WORD(credential->name), credential->password);
	for (size_t i = 0; i < json_array_size(urls); i++) {
		const char *url = json_string_value(json_array_get(urls, i));
		const char *udp = strstr(url, "?transport=udp");
		printf(" %s", SHELL_WORD(url));
		if (udp != NULL && config->front.enabled && config->front.proxy_count == 0) {
			char tcp[ICE_URL_SIZE];
			snprintf(tcp, sizeof(tcp), "%.*s:%u?transport=tcp",
				(int)(strrchr(url, ':') - url), url, test_page_tcp_port(config));
			printf(" %s", SHELL_WORD(tcp));
		}
	}
	putchar('\n');
	json_decref(urls);
}

static int print_for_people(const struct config *config, const struct ice_credential *credential)
{
	char expiry[64], address[NET_ADDRESS_TEXT_SIZE], link[TEST_PAGE_LINK_SIZE];
	time_t end = (time_t)credential->expiry_s;
	struct tm local;

	strftime(expiry, sizeof(expiry), "%Y-%m-%d %H:%M:%S %Z", localtime_r(&end, &local));
	printf("user      %s\npassword  %s\nuntil     %s\n\n", credential->name,
		credential->password, expiry);
	if (config->front.enabled) {
		test_page_link(config, credential->name, credential->password, link);
		printf("To test whether calls work from a network, open this link in that "
		       "network:\n"
		       "  %s\n"
		       "\n",
			link);
		sodium_memzero(link, sizeof(link));
	}
	fputs("For a browser, add this entry to iceServers:\n"
	      "  ",
		stdout);
	if (relayctl_json_print(ice_server_make(ice_server_urls(config), credential), 0, stdout) <
		0)
		return relayctl_complain("credential: cannot write the output");
	print_probe(config, credential);
	printf("\nFrom another machine (Debian package coturn):\n"
	       "  turnutils_uclient -y%s -p %u -u %s -w %s %s\n",
		config->turn.udp ? "" : " -t", ice_server_plain_port(config),
		SHELL_WORD(credential->name), credential->password,
		config->address.external_name[0][0] != 0
			? config->address.external_name[0]
			: net_address_format(ice_server_address(config, 0), address));
	return RELAYCTL_OK;
}

static int print_json(const struct config *config, const struct ice_credential *credential)
{
	json_t *object = ice_server_make(ice_server_urls(config), credential);
	char link[TEST_PAGE_LINK_SIZE];

	json_object_set_new(object, "expires", json_integer((json_int_t)credential->expiry_s));
	if (config->front.enabled) {
		test_page_link(config, credential->name, credential->password, link);
		json_object_set_new(object, "test_page", json_string(link));
		sodium_memzero(link, sizeof(link));
	}
	return relayctl_json_print(object, 1, stdout) < 0
		       ? relayctl_complain("credential: cannot write the output")
		       : RELAYCTL_OK;
}

// Returns the first secret of the tenant, or without a name the relay's. Complains if there is
// none.
static const char *choose_secret(struct config *config, const char *name, const char *file)
{
	const bool is_whole = config_read_secrets(config);
	if (config->notes.doubt_count > 0)
		relayctl_complain("warning: %s", config->notes.doubt);
	const struct config_tenant *tenant =
		name != NULL ? config_tenant_find(config, name, strlen(name)) : NULL;

	if (name == NULL && config->turn.secret_count > 0)
		return config->turn.secrets[0];
	if (tenant != NULL && tenant->secret_count > 0)
		return tenant->secrets[0];
	if (name != NULL && tenant == NULL) {
		relayctl_complain(
			"credential: %s has no tenant %s; \"relayctl tenants\" lists the tenants",
			file, name);
	} else if (!is_whole) {
		relayctl_complain("credential: %s", config->notes.unread_secret);
	} else if (config->turn.tenant_count > 0) {
		relayctl_complain(
			"credential: only tenants have secrets in %s; add --tenant NAME", file);
	} else {
		relayctl_complain("credential: there is no secret in %s", file);
		fputs("Time-limited credentials need \"auth = rest\" and a \"secret\" entry in "
		      "[turn]. With \"auth = static\", users log in with their own passwords.\n",
			stderr);
	}
	return NULL;
}

int relayctl_credential(const struct relayctl_options *options)
{
	const char *file = options->file != NULL ? options->file : RELAYCTL_CONFIG_FILE;
	unsigned lifetime = options->has_lifetime ? options->lifetime_s : LIFETIME_S;
	struct ice_credential credential = {0};
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;

	if (config_load(file, &config, error) < 0)
		return relayctl_complain("credential: %s", error);
	int code = RELAYCTL_FAILED;
	if (!config->turn.enabled) {
		relayctl_complain("credential: TURN is off in %s, and STUN needs no credential; to "
				  "enable TURN, set \"enabled = yes\" in [turn]",
			file);
		goto free_config;
	}
	const char *secret = choose_secret(config, options->tenant, file);
	if (secret == NULL)
		goto free_config;
	if (!ice_credential_make(
		    secret, options->operand, (uint64_t)time(NULL) + lifetime, &credential)) {
		relayctl_complain("credential: " ICE_USER_EXPECTED);
		goto free_config;
	}
	code = options->json ? print_json(config, &credential)
			     : print_for_people(config, &credential);
free_config:
	sodium_memzero(&credential, sizeof(credential));
	config_free(config);
	return code;
}
