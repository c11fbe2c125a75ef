// SPDX-License-Identifier: BSD-3-Clause
// This machine's part in a site: switches the carrier of the entrances with the relay's health, and
// reports on entrances and the home address. The event loop's thread.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/machine/entrance.h"
#include "controlplane/service.h"
#include "lib/log/log.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

enum {
	TICK_MS = 100,
	LOOK_MS = 1000,      // between two readings of the carrier
	WITHDRAWN_MS = 5000, // the least delay after `relayctl site withdraw`
};

struct site {
	struct service_context *context;
	bool made;            // the interface has our addresses
	bool announced;       // it has a carrier
	int error;            // of the last change, as a negative errno
	uint64_t announce_ms; // when the carrier comes on, if the relay stays fit
	uint64_t look_ms;
	enum service_home home; // as last logged
};

static void hold_down(struct site *site, uint64_t now, uint64_t least_ms)
{
	const uint64_t delay_ms = site->context->config->address.entrance_delay * 1000ull;
	const uint64_t until = now + (delay_ms > least_ms ? delay_ms : least_ms);
	if (until > site->announce_ms)
		site->announce_ms = until;
}

static void note(struct site *site, bool announced, const char *reason)
{
	if (announced && !site->announced)
		log_say("relay-controlplane", LOG_NOTICE, "the entrances are announced");
	else if (!announced && site->announced)
		log_say("relay-controlplane", LOG_NOTICE, "the entrances are withdrawn: %s",
			reason);
	site->announced = announced;
}

// Makes the interface if it is missing, and notices what other programs have done to its carrier.
static void look(struct site *site, uint64_t now)
{
	const struct config *config = site->context->config;
	const unsigned count = config->address.entrance_count;
	const int carrier = site->made ? entrance_carrier() : -ENODEV;
	site->look_ms = now + LOOK_MS;
	if (carrier == -ENODEV) {
		site->error = entrance_make(
			&config->address.listen[config->address.listen_count - count], count);
		site->made = site->error == 0;
		note(site, false, "another program has deleted " ENTRANCE_LINK);
		hold_down(site, now, 0);
	} else if (carrier == 0 && site->announced) {
		note(site, false, "another program has switched " ENTRANCE_LINK " off");
		hold_down(site, now, WITHDRAWN_MS);
	} else if (carrier == 1 && !site->announced) {
		site->error = entrance_switch(false);
	}
}

// The first tick comes when control.sock has shown that no other control plane runs here.
static uint64_t tick(void *self)
{
	struct site *site = self;
	const struct service_context *context = site->context;
	const uint64_t now = uv_now(context->loop);
	if (context->config->address.entrance_count == 0)
		return UINT64_MAX;
	if (now >= site->look_ms)
		look(site, now);
	if (context->unfit)
		hold_down(site, now, 0);
	const bool wanted = !context->unfit && (site->announced || now >= site->announce_ms);
	if (site->made && wanted != site->announced) {
		site->error = entrance_switch(wanted);
		if (site->error == 0)
			note(site, wanted, context->unfit);
	}
	return TICK_MS;
}

static void addresses(void *self, const struct net_address *list, size_t count)
{
	struct site *site = self;
	const enum service_home home = site->context->home;
	(void)list, (void)count;
	if (home != site->home)
		log_say("relay-controlplane", LOG_NOTICE, "%s",
			home == SERVICE_HOME_HERE
				? "this machine holds the home address"
				: "this machine is a standby for the site's home address");
	site->home = home;
}

// ---- life ----

static int open_site(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct site *site = calloc(1, sizeof(*site));
	if (!site)
		return -ENOMEM;
	site->context = context;
	site->home = context->home;
	*self = site;
	return 0;
}

static void stop(void *self)
{
	struct site *site = self;
	if (site->announced && entrance_switch(false) == 0)
		note(site, false, "relay-controlplane stops");
}

// ---- telling ----

static void lines(const void *self, struct admin_reply *reply)
{
	const struct site *site = self;
	const struct service_context *context = site->context;
	const struct config *config = context->config;
	const uint64_t now = uv_now(context->loop);
	for (unsigned i = config_own_count(config); i < config->address.listen_count; i++) {
		char text[NET_ADDRESS_TEXT_SIZE];
		const bool is_ipv4 = config->address.listen[i].family == NET_IPV4;
		const char *name = is_ipv4 ? "entrance4" : "entrance6";
		net_address_format(&config->address.listen[i], text);
		if (config_role_of(config, i) == CONFIG_ROLE_HOME)
			// told: a listen address
			admin_reply_line(reply, is_ipv4 ? "home4" : "home6", "%s: %s", text,
				context->home == SERVICE_HOME_HERE ? "held" : "standby");
		else if (site->announced)
			// told: a listen address
			admin_reply_line(reply, name, "%s: announced", text);
		else
			// told: a listen address
			admin_reply_line(reply, name, "%s: withdrawn, because %s", text,
				context->unfit ? context->unfit
				: now < site->announce_ms
					? "[address] entrance-delay has not passed"
					: ENTRANCE_LINK " cannot be used");
	}
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct site *site = self;
	if (site->error)
		status_tell(warnings, LOG_ERR,
			"the entrances are not announced, because the veth " ENTRANCE_LINK
			" cannot be set up (%s): %s",
			strerror(-site->error),
			site->error == -EEXIST  ? "delete the interface that has this name"
			: site->error == -EPERM ? "give relay-controlplane CAP_NET_ADMIN"
						: "check that the kernel has the module veth, and "
						  "IPv6 if it is used");
}

static void show(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct site *site = self;
	const struct service_context *context = site->context;
	const struct config *config = context->config;
	const char *unfit = config_own_count(config) < config->address.listen_count
				    ? context->unfit
				    : "no [address] listen line has \"entrance\" or \"home\"";
	struct admin_table *table = admin_reply_table(reply);
	struct service_health health = {0};
	(void)request;
	context->ask_health(context->node, &health);
	admin_table_record(table, NULL, NULL, NULL);
	admin_table_flag(table, "fit", "fit", !unfit);
	if (unfit)
		admin_table_text(table, "reason", "reason", "%s", unfit);
	admin_table_count(table, "faults", "broken services", health.faults);
	if (config->address.entrance_count > 0)
		admin_table_flag(table, "announced", "entrances announced", site->announced);
	if (config->address.home_count > 0)
		admin_table_flag(table, "home", "holds the home address",
			context->home == SERVICE_HOME_HERE);
	admin_reply_end(reply, 0);
}

static const struct service_verb verbs[] = {
	{.name = "show", .is_table = true, .run = show},
	{0},
};

const struct service site_service = {
	.name = "site",
	.what = "the site's addresses",
	.open = open_site,
	.stop = stop,
	.free = free,
	.tick = tick,
	.addresses = addresses,
	.verbs = verbs,
	.lines = lines,
	.warn = warn,
};
