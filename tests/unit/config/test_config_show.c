// SPDX-License-Identifier: BSD-3-Clause
// relayctl config show: every key is there, the text is a configuration that means the same, and no
// secret is in it.
#include "controlplane/relayctl/config_show.h"
#include "lib/config/difference.h"
#include "tests/unit/fixtures/config_text.h"

#include <stdlib.h>
#include <string.h>

#define PASSWORD "Tr4ce-0f-a-password"
#define SECRET   "Tr4ce-0f-a-secret"
#define SECRETS                                                                                    \
	"[turn]\nuser = alice:" PASSWORD "\nuser = bob:0x0123456789abcdef0123456789abcdef\n"       \
	"secret = " SECRET "\n"

// No value is the default.
static const char everything[] =
	"[node]\nname = edge\nregion = north\nstate = /srv/relay\nrun = /run/edge\n"
	"log = debug\n"
	"[dataplane]\nport = af_xdp:eth0,queues=4\nport = pci:02:0A.1,kernel=wan\n"
	"port = memif:/run/x.sock,id=7,role=server\nport = ring\nworkers = 3\ncores = 0,2-4\n"
	"hugepages = no\nmemory = 2G\nmappings = 100000\nallocations = 30000\nroutes = 5000\nidle "
	"= sleep\n"
	"[address]\nlisten = 10.0.0.5 external=203.0.113.9\nlisten = 10.0.0.6, 2001:db8::1\n"
	"machine = 203.0.113.11 2001:db8::11\n"
	"listen = 10.0.0.8 entrance external=203.0.113.8\nlisten = 10.0.0.7 home\nentrance-delay = "
	"3\n"
	"[turn]\nredirect = both\nalternate-server = 192.0.2.7 tls udp\n[address]\n"
	"port = 443\nalternate-port = 444\nstun-ports = 5\nrelay-ports = 20000-29999\n"
	"[turn]\nrealm = example.org\nauth = static rest token\nchannels = rfc5766\n"
	"max-lifetime = 20m\nquota = 7\nprefix-quota = 8\ndefault-family = ipv6\n"
	"[peers]\nallow = 10.0.0.0/8, fd00::1\ndeny = 198.51.100.7-198.51.100.9\n"
	"[turn]\nblock-user = eve@acme\n"
	"[guard]\nblock = 198.51.100.0/24, ::/0\nallow = 198.51.100.7\nreply-bytes = 2K\n"
	"punts = 1\npunts-with-allocation = 200\npunts-total = 300\nnew-allocations = 400\n"
	"[registration]\nenabled = no\nadmission = pow\nlease = 61\nkeepalive = 62\nepoch = 63\n"
	"leases = 64\nhandles = 66\nsender-bytes = 4K\naddress-bytes = 5K\nnew-leases = 67\n"
	"puzzle-above = 68\n[tokens]\nissue = yes\nspent = 69\n"
	"[relays]\nrelay = a b " KEY_A " 192.0.2.2 [2001:db8::4]:5\nrelay = c - " KEY_B
	" 10.0.0.1\n[federation]\nmode = closed\npeer = " KEY_A " 192.0.2.2 [2001:db8::4]:5\n"
	"refuse = " KEY_B "\ntrunks = 70\ntrunk-bytes = 6K\n"
	"seed = " KEY_A " 192.0.2.9\nprivate = yes\noperator = example\n"
	"anchor = no\nreservations = 71\ntransit-bytes = 7K\n"
	"[onion]\ncircuits = 72\ncreations = 73\nboxes = 76\ndelay = 77\n"
	"[front]\nenabled = yes\nport = 8443 5349\ncertificate = /a.pem /a.key\n"
	"metrics = [2001:db8::1]:76\nconnections = 74\nprefix-connections = 75\nlinger = 77\n"
	"threads = 5\nlisten = [::1]:78\nproxy = ::1, 10.0.0.0/8\nmin-tls-version = 1.3\n"
	"public-port = 79\n"
	"[services]\nenabled = yes\nlisten = [::1]:76\nsource-mib = 77\n"
	"[names]\nenabled = no\nasks = 82\npuzzle = 3\nlast-writer = org.example.chat, default\n"
	"[store]\nfolder = /srv/letters\nsize = 83\nreserve = 78\nblobs = 81\n"
	"[letters]\ndays = 9\ncount = 79\nkib = 80\n" SECRETS;

static char *shown_text(const struct config *config)
{
	char *text = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&text, &length);
	json_t *shown = config_show_json(config);

	assert_non_null(out);
	assert_non_null(shown);
	config_show_print(shown, out);
	json_decref(shown);
	fclose(out);
	return text;
}

static void test_every_key_is_shown(void **state)
{
	struct config *config = parse(MINIMAL);
	json_t *shown = config_show_json(config);

	(void)state;
	for (unsigned key = 0; key < config_keys(); key++) {
		json_t *section = json_object_get(shown, config_key_section(key));
		if (json_object_get(section, config_key_name(key)) == NULL)
			fail_msg("[%s] %s is missing", config_key_section(key),
				config_key_name(key));
	}
	json_decref(shown);
	config_free(config);
}

static void test_what_is_shown_means_the_same(void **state)
{
	(void)state;
	struct config *config = parse(everything);
	char *shown = shown_text(config), *with_secrets = NULL;
	assert_true(asprintf(&with_secrets, "%s\n%s", shown, SECRETS) > 0);
	struct config *again = parse(with_secrets);
	for (unsigned key = 0; key < config_keys(); key++)
		if (config_key_differs(key, config, again))
			fail_msg("[%s] %s was shown as something else:\n%s",
				config_key_section(key), config_key_name(key), shown);
	free(with_secrets);
	free(shown);
	config_free(again);
	config_free(config);
}

static void test_no_secret_is_shown(void **state)
{
	struct config *config = parse(everything);
	char *text = shown_text(config), error[CONFIG_ERROR_SIZE];
	json_t *shown = config_show_json(config);
	char *json = json_dumps(shown, 0);
	struct config *served = NULL;

	(void)state;
	assert_null(strstr(text, "Tr4ce"));
	assert_null(strstr(text, "0123456789abcdef"));
	assert_null(strstr(json, "Tr4ce"));
	assert_null(strstr(json, "0123456789abcdef"));
	assert_non_null(strstr(text, "\n# secret = (not shown, 17 bytes)\n"));
	assert_non_null(strstr(text, "\n# user = alice:(not shown, 19 bytes)\n"));
	assert_non_null(strstr(text, "\n# user = bob:(not shown, hashed)\n"));
	// So a relay cannot serve with it by accident.
	assert_int_not_equal(config_parse(text, "f", &served, error), 0);
	free(json);
	free(text);
	json_decref(shown);
	config_free(config);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_key_is_shown),
		cmocka_unit_test(test_what_is_shown_means_the_same),
		cmocka_unit_test(test_no_secret_is_shown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
