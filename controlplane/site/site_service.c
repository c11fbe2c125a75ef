// SPDX-License-Identifier: BSD-3-Clause
// This machine's part in a site: adds the probes' findings to its health, announces the entrances
// by that health, and reports on entrances and the home address. The event loop's thread.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/machine/bgp.h"
#include "controlplane/machine/entrance.h"
#include "controlplane/machine/network.h"
#include "controlplane/service.h"
#include "controlplane/site/announcer.h"
#include "controlplane/site/comparison.h"
#include "controlplane/site/forwarding.h"
#include "controlplane/site/grace.h"
#include "controlplane/site/standing.h"
#include "lib/log/log.h"
#include "lib/metrics/metric.h"
#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

enum {
	TICK_MS = 100,
	BGP_MS = 5000,
	ROUTES_MS = 1000,
	UNROUTED_CHECKS = 3,
	SILENT_MS = 4000, // without findings, until relay-front counts as hung
	// The longest wait for relay-front to serve. By then a hung or failing one counts as
	// broken.
	FRONT_MS = SILENT_MS + 1000,
	FRONT_PASSES = 2, // the first findings may be older than the dataplane
};

static const struct {
	const char *name, *failure;
} parts[SITE_PARTS] = {
	[SITE_TURN] = {"turn", "the relay's own TURN call fails"},
	[SITE_TLS] = {"tls", "the relay's own TLS client gets no answer"},
	[SITE_LETTERS] = {"letters", "the relay's own letter fails"},
	[SITE_POOL] = {"pool", NULL},       // most clients may still be served
	[SITE_NETWORK] = {"network", NULL}, // the others may all be down
	[SITE_TOKENS] = {"tokens", NULL},
};

struct site {
	struct service_context *context;
	struct announcer announcer;
	struct grace grace;
	struct comparison comparison;
	struct forwarding forwarding;
	struct site_findings findings; // version 0: none has come, as from a front of release 0.3
	uint64_t silent_ms, ticked_ms, bgp_due_ms, routes_due_ms;
	uint64_t front_waited_ms; // since the dataplane or relay-front has come
	unsigned front_passes;    // findings in that time in which TLS is in order
	unsigned routed_families; // a bit for each that should reach the Internet
	unsigned unrouted;        // checks in a row in which one did not
	struct inet_diag_msg bgp_socket;
	int bgp;                         // of bgp_is_connected
	enum service_home home;          // as last logged
	bool is_held[CONFIG_LISTEN_MAX]; // an interface has that listen address
};

// ---- health ----

static bool is_in_site(const struct config *config)
{
	return config_own_count(config) < config->address.listen_count;
}

static struct service_health ask_health(const struct site *site)
{
	struct service_health all = {0};
	site->context->ask_health(site->context->node, &all);
	return all;
}

// Returns the parts that clients reach through relay-front.
static unsigned parts_of_front(const struct config *config)
{
	const unsigned store =
		1u << SITE_LETTERS | (config->store.rados.pool[0] ? 1u << SITE_POOL : 0);
	return 1u << SITE_TLS | (config->services.enabled ? store : 0);
}

// Runs after the front's service, whose facts it uses.
static void add_health(const void *self, struct service_health *out)
{
	const struct site *site = self;
	const struct config *config = site->context->config;
	const unsigned by_front = parts_of_front(config);
	// A full front refuses the probes, but a lower rank would end its calls.
	const unsigned broken = site->findings.broken & ~(out->is_crowded ? by_front : 0);
	out->lacks_front |=
		config->front.enabled && site->findings.version && site->silent_ms >= SILENT_MS;
	out->broken |= broken | (out->lacks_front ? by_front : 0);
	if (site->unrouted >= UNROUTED_CHECKS)
		out->broken |= 1u << SITE_NETWORK;
	// The probe's letter also fails if strangers have filled the store.
	const unsigned deciding =
		broken & ~(config_is_open_beside_turn(config) ? 1u << SITE_LETTERS : 0);
	for (unsigned part = 0; part < SITE_PARTS && !out->others; part++)
		if (deciding & 1u << part)
			out->others = parts[part].failure;
}

// Returns why a routing daemon that knows no ranks must withdraw this machine, or NULL.
static const char *find_unfit(const struct site *site, const struct service_health *health)
{
	if (!is_in_site(site->context->config))
		return "no [address] listen line has \"entrance\" or \"home\"";
	if (site->context->unfit)
		return site->context->unfit;
	return health->lacks_front ? "relay-front does not run" : NULL;
}

// Returns the health that decides about the shared addresses.
static struct grace_health judge(struct site *site, const struct service_health *health)
{
	const struct service_context *context = site->context;
	const struct grace_health actual = {.unfit = find_unfit(site, health),
		.is_usable = !context->unfit,
		.faults = standing_faults(health)};
	enum grace_dataplane dataplane = GRACE_LEAVING;
	if (!context->drains && dataplane_link_up(context->link))
		dataplane = GRACE_CONNECTED;
	else if (!context->drains && (context->keeps_calls || site->grace.resumes))
		dataplane = GRACE_AWAITED;
	return grace_apply(&site->grace, actual, dataplane, uv_now(context->loop));
}

// relay-front refuses clients until it has found the dataplane, so its earlier probes prove
// nothing.
static void doubt_front(struct site *site)
{
	site->front_waited_ms = 0;
	site->front_passes = 0;
}

static bool awaits_front(const struct site *site, const struct service_health *health)
{
	return site->context->config->front.enabled && !health->lacks_front &&
	       site->front_passes < FRONT_PASSES && site->front_waited_ms < FRONT_MS;
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct site *site = self;
	(void)hello, (void)restarted;
	doubt_front(site);
	site->forwarding.is_told = false;
	if (is_in_site(site->context->config))
		forwarding_update(&site->forwarding, site->context);
}

// Begins the grace period, also if the next dataplane connects before the next tick. It replaces
// the grace period of a new control plane.
static void disconnected(void *self)
{
	struct site *site = self;
	if (site->context->keeps_calls)
		grace_apply(&site->grace, site->grace.before, GRACE_AWAITED,
			uv_now(site->context->loop));
}

static void take_findings(void *self, const struct site_findings *in, struct site_plan *out)
{
	struct site *site = self;
	site->findings = *in;
	site->silent_ms = 0;
	if (site->front_passes < FRONT_PASSES && !((in->pending | in->broken) & 1u << SITE_TLS))
		site->front_passes++;
	const struct service_health health = ask_health(site);
	const struct grace_health judged = judge(site, &health);
	standing_plan(
		site->context, &health, judged.is_usable ? judged.faults : SITE_UNUSABLE, out);
	comparison_take(
		&site->comparison, site->context, in, uv_now(site->context->loop), &out->digests);
}

// Drops old findings. If our own process was paused, relay-front is not blamed for that time.
static void age_findings(struct site *site, uint64_t now)
{
	const uint64_t ran_ms =
		now - site->ticked_ms < 5ull * TICK_MS ? now - site->ticked_ms : TICK_MS;
	site->silent_ms += ran_ms;
	site->front_waited_ms += ran_ms;
	site->ticked_ms = now;
	if (site->silent_ms >= SILENT_MS)
		site->findings = (struct site_findings){.version = site->findings.version};
}

// Checks the routes to clients, because all probes stay on the local segment. A family in a closed
// network needs no route to the Internet, unless it has had one.
static void check_routes(struct site *site)
{
	const struct config *config = site->context->config;
	unsigned routed = 0;
	for (unsigned i = 0; i < config_own_count(config); i++) {
		const struct net_address *own = &config->address.listen[i];
		const unsigned family = own->family == NET_IPV4 ? 1 : 2;
		if (!(routed & family) && network_egress_interface(own) != 0)
			routed |= family;
		if (routed & family || !special_range_denied(own, NULL) ||
			config->address.external[i].family != NET_UNSPECIFIED)
			site->routed_families |= family;
	}
	site->unrouted = routed == site->routed_families ? 0 : site->unrouted + 1;
}

// Continues the announcement of the previous control plane, if it has not expired.
static void resume(struct site *site, uint64_t now)
{
	struct announcer *announcer = &site->announcer;
	announcer_start(announcer, site->context->config, now);
	const struct grace_health before = {
		.unfit = announcer->announced ? NULL : "the entrances are withdrawn",
		.is_usable = announcer->ranked,
		.faults = announcer->ranked ? announcer->rank : SITE_UNUSABLE};
	grace_resume(&site->grace, before, now);
}

// The first tick comes when control.sock has shown that no other control plane runs here.
static uint64_t tick(void *self)
{
	struct site *site = self;
	struct service_context *context = site->context;
	const uint64_t now = uv_now(context->loop);
	if (!is_in_site(context->config))
		return UINT64_MAX;
	if (site->ticked_ms == 0 && context->config->address.entrance_count > 0)
		resume(site, now);
	age_findings(site, now);
	if (now >= site->routes_due_ms) {
		check_routes(site);
		site->routes_due_ms = now + ROUTES_MS;
	}
	const struct service_health health = ask_health(site);
	const struct grace_health judged = judge(site, &health);
	if (health.lacks_front)
		doubt_front(site);
	const struct announcer_wish wish = {.unfit = judged.unfit,
		.is_usable = judged.is_usable,
		.waits = awaits_front(site, &health),
		.rank = standing_rank(judged.faults, &site->findings)};
	context->overflow.count = 0;
	if (health.full || health.is_crowded)
		standing_overflow(&site->findings, &context->overflow);
	forwarding_update(&site->forwarding, context);
	if (context->config->address.entrance_count == 0)
		return TICK_MS;
	// A new control plane renews no address before it serves. Otherwise one that crashes at
	// each start would keep the routes for ever.
	if (!site->grace.resumes || !context->unfit)
		announcer_tick(&site->announcer, context->config, &wish, now);
	if (now >= site->bgp_due_ms) {
		site->bgp = bgp_is_connected(&site->bgp_socket);
		site->bgp_due_ms = now + BGP_MS;
	}
	return TICK_MS;
}

static void addresses(void *self, const struct net_address *list, size_t count)
{
	struct site *site = self;
	const enum service_home home = site->context->home;
	const struct config *config = site->context->config;
	memset(site->is_held, 0, sizeof(site->is_held));
	for (unsigned i = 0; i < config->address.listen_count; i++)
		for (size_t k = 0; k < count; k++)
			site->is_held[i] |= net_address_equal(&config->address.listen[i], &list[k]);
	if (home != site->home)
		log_say("relay-controlplane", LOG_NOTICE, "%s",
			home == SERVICE_HOME_HERE
				? "this machine holds the home address"
				: "this machine is a standby for the site's home address");
	site->home = home;
}

static void write_series(const void *self, FILE *out)
{
	const struct site *site = self;
	const struct config *config = site->context->config;
	const bool announces = site->announcer.announced || site->announcer.ranked;
	if (!is_in_site(config))
		return;
	struct metric m = metric_begin(out, METRIC_site_address_held);
	for (unsigned i = config_own_count(config); i < config->address.listen_count; i++) {
		char text[NET_ADDRESS_TEXT_SIZE];
		const bool is_home = config_role_of(config, i) == CONFIG_ROLE_HOME;
		metric_value(m, site->is_held[i] && (is_home || announces),
			net_address_format(&config->address.listen[i], text),
			is_home ? "home" : "entrance");
	}
	m = metric_begin(out, METRIC_site_broken);
	const unsigned broken = ask_health(site).broken;
	for (unsigned part = 0; part < SITE_PARTS; part++)
		metric_value(m, broken >> part & 1, parts[part].name);
	metric_single(out, METRIC_site_repairs_total, site->announcer.repairs);
	if (config->address.entrance_count > 0 && site->bgp >= 0)
		metric_single(out, METRIC_site_bgp_connected, (uint64_t)site->bgp);
	comparison_write_series(&site->comparison, uv_now(site->context->loop), out);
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
	site->findings.pending = 1u << SITE_TURN;
	context->site = site;
	context->take_findings = take_findings;
	*self = site;
	return 0;
}

static void stop(void *self)
{
	struct site *site = self;
	announcer_stop(&site->announcer, site->context->config);
}

static void free_site(void *self)
{
	sodium_memzero(self, sizeof(struct site));
	free(self);
}

static void commit(void *self)
{
	struct site *site = self;
	site->comparison.digests.is_current = false;
}

// ---- telling ----

static const char *explain_withdrawal(const struct site *site, uint64_t now)
{
	const struct service_health health = ask_health(site);
	if (site->context->unfit)
		return site->context->unfit;
	if (now < site->announcer.announce_ms)
		return "[address] entrance-delay has not passed";
	return awaits_front(site, &health) ? "relay-front has not served a client by TLS yet"
					   : ENTRANCE_LINK " cannot be used";
}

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
		else if (site->announcer.ranked &&
			 (site->announcer.rank > 0 || !site->announcer.announced))
			// told: a listen address
			admin_reply_line(reply, name, "%s: rank %u; see relayctl site", text,
				site->announcer.rank);
		else if (site->announcer.announced)
			// told: a listen address
			admin_reply_line(reply, name, "%s: announced", text);
		else
			// told: a listen address
			admin_reply_line(reply, name, "%s: withdrawn, because %s", text,
				explain_withdrawal(site, now));
	}
	if (is_in_site(config))
		comparison_add_line(&site->comparison, now, reply);
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct site *site = self;
	comparison_warn(&site->comparison, uv_now(site->context->loop), warnings);
	if (is_in_site(site->context->config))
		forwarding_warn(site->context->config, warnings);
	if (site->findings.broken & 1u << SITE_NETWORK)
		status_warn(warnings, "no other machine of the site answers by IPv4 or IPv6: "
				      "check them, this machine's network, and [address] machine");
	if (site->unrouted >= UNROUTED_CHECKS)
		status_warn(warnings, "this machine has no route to the Internet by IPv4 or IPv6: "
				      "check \"ip route\" and \"ip -6 route\"");
	if (site->announcer.error)
		status_warn_priority(warnings, LOG_ERR,
			"the entrances are not announced, because the veth " ENTRANCE_LINK
			" cannot be set up (%s): %s",
			strerror(-site->announcer.error),
			site->announcer.error == -EEXIST ? "delete the interface that has this name"
			: site->announcer.error == -EPERM
				? "give relay-controlplane CAP_NET_ADMIN"
				: "check that the kernel has the module veth, and "
				  "IPv6 if it is used");
}

// Adds a field with the names of a set of parts, unless the set is empty.
static void show_parts(struct admin_table *table, const char *key, unsigned set)
{
	char names[64] = "";
	for (unsigned part = 0; part < SITE_PARTS; part++)
		if (set & 1u << part)
			snprintf(names + strlen(names), sizeof(names) - strlen(names), " %s",
				parts[part].name);
	if (names[0])
		admin_table_text(table, key, key, "%s", names + 1);
}

static void show(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct site *site = self;
	const struct service_context *context = site->context;
	const struct config *config = context->config;
	const struct service_health health = ask_health(site);
	const char *unfit = find_unfit(site, &health);
	struct admin_table *table = admin_reply_table(reply);
	(void)request;
	admin_table_record(table, NULL, NULL, NULL);
	admin_table_flag(table, "fit", "fit", !unfit);
	if (unfit)
		admin_table_text(table, "reason", "reason", "%s", unfit);
	if (is_in_site(config)) {
		const unsigned doubted = site->unrouted > 0 ? 1u << SITE_NETWORK : 0;
		const struct grace_health judged = judge(site, &health);
		admin_table_flag(table, "usable", "usable", judged.is_usable);
		admin_table_count(table, "faults", "broken parts", judged.faults);
		show_parts(table, "working", site->findings.working & ~health.broken & ~doubted);
		show_parts(table, "pending", (site->findings.pending | doubted) & ~health.broken);
		show_parts(table, "broken", health.broken);
	}
	if (site->announcer.ranked)
		admin_table_count(table, "rank", "rank of the entrances", site->announcer.rank);
	if (config->address.entrance_count > 0)
		admin_table_flag(
			table, "announced", "entrances announced", site->announcer.announced);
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
	.free = free_site,
	.tick = tick,
	.connected = connected,
	.disconnected = disconnected,
	.addresses = addresses,
	.commit = commit,
	.verbs = verbs,
	.lines = lines,
	.warn = warn,
	.series = write_series,
	.health = add_health,
};
