// SPDX-License-Identifier: BSD-3-Clause
// relaycall netcheck: what this network does to calls. The check itself, the router's port mapping
// and the round trips to all relays go on at the same time; then, if wanted, how long mappings
// live.
#include "endpoint/io/udp_socket.h"
#include "endpoint/netcheck/netcheck_run.h"
#include "endpoint/relaycall/netcheck_relays.h"
#include "endpoint/relaycall/netcheck_view.h"
#include "endpoint/relaymap/relaymap_driver.h"

#include <uv.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
	ROUTER_MS = 900, // UPnP takes its time
	RELAYS_MS = 1100,
};

struct check {
	struct netcheck_relays relays;
	struct netcheck_config config;
	struct netcheck_report report;
	uv_loop_t loop;
	uv_signal_t interrupt;
	uv_timer_t patience; // with relays that do not answer
	struct netcheck_run *run;
	struct relaymap_driver *map;
	struct lifetime_run *lifetime;
	int mapped;       // a socket, for whose port a mapping is asked for
	unsigned waiting; // for so many of the three
	bool shows_progress;
	int code;
};

// ---- the end ----

static void finish(struct check *check)
{
	if (uv_is_closing((uv_handle_t *)&check->interrupt))
		return;
	if (check->run != NULL)
		netcheck_run_close(check->run);
	if (check->map != NULL) {
		check->report.relay_count =
			relaymap_list(relaymap_driver_map(check->map), check->report.relays);
		relaymap_driver_close(check->map, NULL, NULL);
	}
	if (check->lifetime != NULL)
		lifetime_run_close(check->lifetime);
	uv_close((uv_handle_t *)&check->patience, NULL);
	uv_close((uv_handle_t *)&check->interrupt, NULL);
}

// What is known by then is shown.
static void on_interrupt(uv_signal_t *signal, int number)
{
	struct check *check = signal->data;
	(void)number;
	check->code = RELAYCALL_INTERRUPTED;
	finish(check);
}

static void on_lifetime(void *context, const struct lifetime_result *result, bool done)
{
	struct check *check = context;
	check->report.lifetime = *result;
	if (check->shows_progress && !done)
		fprintf(stderr, "\r%u s of silence, at most %d ", result->at_least_s,
			LIFETIME_LIMIT_S);
	if (check->shows_progress && done)
		fputs("\r\033[K", stderr);
	if (done)
		finish(check);
}

static void one_is_done(struct check *check)
{
	const struct netcheck_result *result = &check->report.result;
	const struct endpoint_transport *relay = &result->relay;
	if (--check->waiting > 0 || uv_is_closing((uv_handle_t *)&check->interrupt))
		return;
	for (size_t i = 0; i < check->config.address_count; i++)
		if (result->families[0].relay == NETCHECK_OPEN &&
			check->config.relay[i].family == 4)
			relay = &check->config.relay[i]; // where there is a NAT
	if (!check->report.patient || result->relay.family == 0 ||
		result->tls.reached == NETCHECK_YES ||
		lifetime_run_start(&check->lifetime, &check->loop, relay, on_lifetime, check) != 0)
		finish(check);
}

// ---- the three ----

static void on_result(void *context, const struct netcheck_result *result)
{
	struct check *check = context;
	check->report.result = *result;
	check->code = result->relay.family != 0 ? RELAYCALL_OK : RELAYCALL_UNREACHABLE;
	one_is_done(check);
}

static void on_router(void *context, const struct portmap_status *status)
{
	struct check *check = context;
	check->report.router = *status;
	one_is_done(check);
}

static void on_patience(uv_timer_t *timer)
{
	one_is_done(timer->data);
}

static void on_map(void *context, const struct relaymap_event *event)
{
	struct check *check = context;
	if (event->type == RELAYMAP_SETTLED && uv_is_active((uv_handle_t *)&check->patience))
		uv_timer_start(&check->patience, on_patience, 0, 0); // not from inside the map
}

// The port is kept from others meanwhile.
static void ask_router(struct check *check)
{
	check->mapped = udp_socket_open(&(struct udp_socket_options){.family = 4});
	if (check->mapped < 0)
		return;
	if (portmap_protocols(
		    &check->loop, udp_socket_port(check->mapped), ROUTER_MS, on_router, check) == 0)
		check->waiting++;
}

static void ask_relays(struct check *check)
{
	const struct relaymap_config config = {.no_lists = check->relays.own_only};
	if (relaymap_driver_create(&check->map, &check->loop, &config, on_map, check) != 0)
		return;
	check->waiting++;
	uv_timer_start(&check->patience, on_patience, RELAYS_MS, 0);
	for (size_t i = 0; i < check->relays.count; i++)
		relaymap_add(relaymap_driver_map(check->map), check->relays.all[i].source,
			&check->relays.all[i].relay, relaymap_driver_now());
}

static int run(struct check *check, size_t number)
{
	const struct relaymap_relay *relay = &check->relays.all[number].relay;
	check->report = (struct netcheck_report){
		.relay = check->relays.all[number].name, .patient = check->report.patient};
	check->map = NULL;
	memcpy(check->config.relay, relay->addresses, sizeof(check->config.relay));
	check->config.address_count = relay->address_count;
	if (uv_loop_init(&check->loop) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "cannot make an event loop");
	uv_signal_init(&check->loop, &check->interrupt);
	uv_timer_init(&check->loop, &check->patience);
	check->interrupt.data = check->patience.data = check;
	uv_signal_start(&check->interrupt, on_interrupt, SIGINT);
	check->waiting = 1;
	check->mapped = -1;
	int result =
		netcheck_run_start(&check->run, &check->loop, &check->config, on_result, check);
	if (result == 0) {
		ask_relays(check);
		ask_router(check);
	} else {
		check->code = relaycall_fail(
			RELAYCALL_FAILED, "cannot open sockets: %s", strerror(-result));
		finish(check);
	}
	uv_run(&check->loop, UV_RUN_DEFAULT);
	uv_loop_close(&check->loop);
	if (check->mapped >= 0)
		close(check->mapped);
	return check->code;
}

int relaycall_netcheck(const struct relaycall_options *options)
{
	static struct check check;

	check.report.patient = options->patient;
	check.shows_progress = !options->json && isatty(STDERR_FILENO);
	int code = netcheck_relays_find(&check.relays, options);
	if (code != RELAYCALL_OK)
		return code;
	code = run(&check, 0);
	for (size_t i = 1; i < check.relays.asked && code == RELAYCALL_UNREACHABLE; i++) {
		relaycall_fail(
			0, "no answer from relay %s; trying the other relay", check.report.relay);
		code = run(&check, i);
	}
	if (code == RELAYCALL_FAILED)
		return code;
	if (options->json)
		netcheck_print_json(&check.report);
	else
		netcheck_print(&check.report);
	return code;
}
