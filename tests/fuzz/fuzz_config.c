// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a configuration file. Held: what is accepted keeps the promises of
// lib/config/config.h, what is refused is told in one line with its place, and everything can be
// freed.
//
// topic: config
#include "lib/config/config.h"
#include "lib/file/secret_line.h"

#include <errno.h>
#include <stdlib.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

static bool terminated(const char *text, size_t size)
{
	return memchr(text, 0, size) != NULL;
}

static void check_ports(const struct config *c)
{
	require(c->dataplane.port_count >= 1 && c->dataplane.port_count <= CONFIG_PORTS_MAX);
	for (unsigned i = 0; i < c->dataplane.port_count; i++) {
		const struct config_port *p = &c->dataplane.ports[i];
		require(terminated(p->target, sizeof(p->target)) && p->target[0] != 0);
		require(terminated(p->kernel, sizeof(p->kernel)));
		require(p->queues <= 64);
		require(p->type == CONFIG_PORT_MEMIF || (!p->memif_server && p->memif_id == 0));
	}
	require(c->dataplane.workers >= 1 && c->dataplane.workers <= 64);
	require(c->dataplane.core_count == 0 ||
		c->dataplane.core_count == c->dataplane.workers + 1);
}

static void check_address(const struct config *c)
{
	require(c->address.listen_count >= 1 && c->address.listen_count <= CONFIG_LISTEN_MAX);
	for (unsigned i = 0; i < c->address.listen_count; i++)
		for (unsigned k = 0; k < i; k++)
			require(!net_address_equal(&c->address.listen[i], &c->address.listen[k]));
	for (unsigned i = 0; i < c->address.listen_count; i++)
		require(c->address.external[i].family == NET_UNSPECIFIED ||
			c->address.external[i].family == c->address.listen[i].family);
	require(config_default_family(c) == NET_IPV4 || config_default_family(c) == NET_IPV6);
	require(c->address.relay_first >= 1024 && c->address.relay_first <= c->address.relay_last);
	require(c->address.port != 0 && c->address.port != c->address.alternate_port);
	require(c->address.port < c->address.relay_first ||
		c->address.port > c->address.relay_last);
	require(c->address.alternate_port < c->address.relay_first ||
		c->address.alternate_port > c->address.relay_last);
	unsigned first = c->address.port + 2u, behind = first + c->address.stun_ports;
	if (first == behind)
		return;
	require(behind <= 65536);
	require(c->address.alternate_port < first || c->address.alternate_port >= behind);
	require(c->address.relay_last < first || c->address.relay_first >= behind);
}

static void check_turn(const struct config *c)
{
	unsigned auth = c->turn.auth;

	require(auth == CONFIG_AUTH_OPEN || (auth == 0 && !c->turn.enabled) ||
		(auth != 0 && (auth & ~(unsigned)(CONFIG_AUTH_STATIC | CONFIG_AUTH_REST |
						  CONFIG_AUTH_TOKEN)) == 0));
	require(((auth & CONFIG_AUTH_REST) != 0) == config_names_secret(c));
	for (unsigned i = 0; i < c->turn.tenant_count; i++) {
		const struct config_tenant *tenant = &c->turn.tenants[i];
		require(config_tenant_find(c, tenant->name, strlen(tenant->name)) == tenant);
		require(tenant->secrets[0][0] != 0 || tenant->secret_file[0] != 0);
		require(tenant->bandwidth == 0 || tenant->bandwidth >= 1000);
	}
	require((auth & CONFIG_AUTH_STATIC) ? c->turn.user_count > 0 : c->turn.user_count == 0);
	for (unsigned i = 0; i < c->turn.user_count; i++)
		require(c->turn.users[i].name[0] != 0 &&
			(c->turn.users[i].password[0] != 0) != c->turn.users[i].hashed);
	for (unsigned i = 0; i < c->turn.secret_count; i++)
		require(c->turn.secrets[i][0] != 0 &&
			terminated(c->turn.secrets[i], CONFIG_SECRET_SIZE));
	require(c->turn.realm[0] != 0 && terminated(c->turn.realm, sizeof(c->turn.realm)));
	require(c->turn.max_lifetime >= 600);
	for (unsigned i = 0; i < c->peers.allow_count; i++)
		require(net_address_compare(&c->peers.allow[i].first, &c->peers.allow[i].last) <=
			0);
}

// Checks that only a plain line of a secret file can become a secret without a warning.
static void check_secret_line(const uint8_t *data, size_t size)
{
	char *line = strndup((const char *)data, size);
	require(line != NULL);
	if (line[0] != 0 && secret_line_classify(line, size & 1) == SECRET_LINE_SECRET &&
		secret_line_doubt(line) == NULL)
		require(strchr(";#\"", line[0]) == NULL && strchr(line, ' ') == NULL);
	free(line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char error[CONFIG_ERROR_SIZE], warning[CONFIG_WARNING_SIZE];
	struct config *config = NULL;

	check_secret_line(data, size);
	// Of its own size, so that the sanitizer sees a read behind the end.
	char *text = malloc(size + (size == 0));
	require(text != NULL);
	memcpy(text, data, size);
	memset(error, 'x', sizeof(error));
	int rc = config_parse_bytes(text, size, "f", &config, error);
	if (rc < 0) {
		require(rc == -EINVAL && config == NULL);
		require(terminated(error, sizeof(error)) && strchr(error, '\n') == NULL);
		require(strncmp(error, "f:", 2) == 0 && atoi(error + 2) >= (size > 2));
		free(text);
		return 0;
	}
	free(text);
	check_ports(config);
	check_address(config);
	check_turn(config);
	for (unsigned i = 0; config_warning(config, i, warning); i++)
		require(terminated(warning, sizeof(warning)));
	config_free(config);
	return 0;
}
