// SPDX-License-Identifier: BSD-3-Clause
// See phone_network.h. The check of the network and the question to the router go on at the same
// time; what both have said is told together.
#include "endpoint/phone/phone_network.h"

#include "endpoint/io/udp_socket.h"
#include "endpoint/netcheck/netcheck_run.h"
#include "endpoint/netcheck/outlook.h"
#include "endpoint/portmap/portmap.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ROUTER_MS = 900 }; // UPnP takes its time

static_assert((int)PHONE_OUTLOOK_UNKNOWN == NETCHECK_CALLS_UNKNOWN &&
		      (int)PHONE_OUTLOOK_NONE == NETCHECK_CALLS_NONE &&
		      (int)PHONE_OUTLOOK_RELAYED == NETCHECK_CALLS_RELAYED &&
		      (int)PHONE_OUTLOOK_PERHAPS == NETCHECK_CALLS_PERHAPS &&
		      (int)PHONE_OUTLOOK_SOME == NETCHECK_CALLS_SOME &&
		      (int)PHONE_OUTLOOK_MOST == NETCHECK_CALLS_MOST &&
		      (int)PHONE_OUTLOOK_DIRECT == NETCHECK_CALLS_DIRECT,
	"outlook.h and phone_network.h name the same");

struct phone_network_check {
	struct netcheck_run *run;
	struct netcheck_result result;
	int fd; // whose port is mapped; nobody else may have it meanwhile
	struct endpoint_transport external; // that the router has mapped; family 0: none
	unsigned waiting;
	void (*told)(void *context, const struct phone_network *network); // NULL: cancelled
	void *context;
};

static void one_is_done(struct phone_network_check *check)
{
	if (--check->waiting > 0)
		return;
	const struct endpoint_transport *seen = &check->result.families[0].behaviour.mapped;
	const bool mapped =
		check->external.family != 0 && !portmap_is_double_nat(&check->external, seen);
	const struct netcheck_outlook outlook = netcheck_outlook(&check->result, mapped);
	const struct phone_network network = {
		.calls = (enum phone_outlook)outlook.calls,
		.ipv6 = outlook.v6,
		.port_mapping = mapped,
		.relay = check->result.relay,
		.round_trip_ms = check->result.rtt_ms,
		.text = netcheck_sentence(&outlook),
	};
	if (check->run != NULL)
		netcheck_run_close(check->run);
	if (check->fd >= 0)
		close(check->fd);
	if (check->told != NULL)
		check->told(check->context, &network);
	free(check);
}

static void on_result(void *context, const struct netcheck_result *result)
{
	struct phone_network_check *check = context;
	check->result = *result;
	one_is_done(check);
}

static void on_router(void *context, const struct portmap_status *status)
{
	struct phone_network_check *check = context;
	check->external = status->external;
	one_is_done(check);
}

int phone_network_check_start(struct phone_network_check **out, struct uv_loop_s *loop,
	const struct phone_relay *relay,
	void (*told)(void *context, const struct phone_network *network), void *context)
{
	struct phone_network_check *check = calloc(1, sizeof(*check));
	struct netcheck_config config = {.address_count = relay->address_count};

	*out = NULL;
	if (check == NULL)
		return -ENOMEM;
	memcpy(config.relay, relay->addresses, sizeof(config.relay));
	check->told = told;
	check->context = context;
	int result = netcheck_run_start(&check->run, loop, &config, on_result, check);
	if (result != 0) {
		free(check);
		return result;
	}
	check->waiting = 1;
	check->fd = udp_socket_open(&(struct udp_socket_options){.family = 4});
	if (check->fd >= 0 && portmap_protocols(loop, udp_socket_port(check->fd), ROUTER_MS,
				      on_router, check) == 0)
		check->waiting++;
	*out = check;
	return 0;
}

void phone_network_check_cancel(struct phone_network_check *check)
{
	if (check == NULL)
		return;
	check->told = NULL; // the end of what goes on frees it
}
