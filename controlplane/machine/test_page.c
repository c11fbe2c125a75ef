// SPDX-License-Identifier: BSD-3-Clause
// See test_page.h.
#include "controlplane/machine/test_page.h"

#include "lib/net/address_text.h"

#include <gnutls/x509.h>

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { HTTPS_PORT = 443, TURN_PORT = 3478 };

static bool has_port(const struct config *config, unsigned port)
{
	for (unsigned i = 0; i < CONFIG_FRONT_PORTS_MAX; i++)
		if (config->front.ports[i] == port)
			return true;
	return false;
}

// The first name without a wildcard. False: there is none.
static bool read_name(const char *file, char name[static TEST_PAGE_HOST_SIZE])
{
	gnutls_datum_t text = {0};
	gnutls_x509_crt_t certificate = NULL;
	bool found = false;
	if (gnutls_load_file(file, &text) != 0)
		return false;
	int type = gnutls_x509_crt_init(&certificate);
	if (type == 0)
		type = gnutls_x509_crt_import(certificate, &text, GNUTLS_X509_FMT_PEM);
	for (unsigned i = 0; type >= 0 && !found; i++) {
		size_t size = TEST_PAGE_HOST_SIZE;
		type = gnutls_x509_crt_get_subject_alt_name(certificate, i, name, &size, NULL);
		if (type == GNUTLS_E_SHORT_MEMORY_BUFFER)
			type = GNUTLS_SAN_URI; // too long for a host name: the next one
		else
			found = type == GNUTLS_SAN_DNSNAME && !strchr(name, '*');
	}
	gnutls_x509_crt_deinit(certificate);
	gnutls_free(text.data);
	return found;
}

static void write_host(const struct config *config, char host[static TEST_PAGE_HOST_SIZE])
{
	const struct net_address *external = &config->address.external[0];
	const struct net_address *address =
		external->family ? external : &config->address.listen[0];
	char text[NET_ADDRESS_TEXT_SIZE];
	if (config->front.certificate_count > 0 &&
		read_name(config->front.certificates[0].chain, host))
		return;
	if (config->address.external_name[0][0] != 0)
		snprintf(host, TEST_PAGE_HOST_SIZE, "%s", config->address.external_name[0]);
	else
		snprintf(host, TEST_PAGE_HOST_SIZE, address->family == NET_IPV6 ? "[%s]" : "%s",
			net_address_format(address, text));
}

static unsigned tls_port(const struct config *config)
{
	if (config->front.public_port != 0)
		return config->front.public_port;
	return config->front.proxy_count > 0 || has_port(config, HTTPS_PORT)
		       ? HTTPS_PORT
		       : config->front.ports[0];
}

unsigned test_page_tcp_port(const struct config *config)
{
	return has_port(config, config->address.port) ? config->address.port
						      : config->front.ports[0];
}

void test_page_turns_url(const struct config *config, char url[static TEST_PAGE_URL_SIZE])
{
	char host[TEST_PAGE_HOST_SIZE];
	write_host(config, host);
	snprintf(url, TEST_PAGE_URL_SIZE, "turns:%s:%u?transport=tcp", host, tls_port(config));
}

// Percent-encodes all but letters and digits. What has no room is left out.
static void add_text(char *link, const char *key, const char *text)
{
	size_t length = strlen(link);
	length += (size_t)snprintf(link + length, TEST_PAGE_LINK_SIZE - length, "%s", key);
	for (; *text && length + 4 < TEST_PAGE_LINK_SIZE; text++)
		length += (size_t)snprintf(link + length, TEST_PAGE_LINK_SIZE - length,
			isalnum((unsigned char)*text) ? "%c" : "%%%02X", (unsigned char)*text);
}

static void add_port(char *link, const char *way, unsigned port)
{
	const size_t length = strlen(link);
	if (port != TURN_PORT)
		snprintf(link + length, TEST_PAGE_LINK_SIZE - length, "&%s=%u", way, port);
}

void test_page_link(const struct config *config, const char *name, const char *password,
	char link[static TEST_PAGE_LINK_SIZE])
{
	char host[TEST_PAGE_HOST_SIZE], port[16] = "";
	const unsigned udp = config->address.port;
	write_host(config, host);
	if (tls_port(config) != HTTPS_PORT)
		snprintf(port, sizeof(port), ":%u", tls_port(config));
	snprintf(link, TEST_PAGE_LINK_SIZE, "https://%s%s/#", host, port);
	add_text(link, "user=", name);
	add_text(link, "&password=", password);
	add_port(link, "udp", udp);
	add_port(link, "tcp", test_page_tcp_port(config));
}
