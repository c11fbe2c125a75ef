// SPDX-License-Identifier: BSD-3-Clause
// What an operator is told of the dataplane itself: whether it is there, of which version, whether
// the kernel serves it (dataplane/port), which port had to be opened again, and how the ports
// spread packets over the workers.
#include "controlplane/admin/dataplane_service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/service.h"
#include "lib/host/clock_ms.h"
#include "lib/log/advice.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { START_MS = 5000 };

struct dataplane {
	struct service_context *context;
	uint64_t opened_ms;
	uint64_t looked_ms;
	int host_error; // errno: the kernel refused what the dataplane needs; 0: it did not
	struct api_port stalled;  // the port that stopped sending most often; stalls 0: none
	struct api_port fallback; // a port of another type than configured; name "": none
	struct api_port ports[CONFIG_PORTS_MAX]; // by id; name "": not known
	uint64_t received[CONFIG_CORES_MAX];     // each worker's packets
};

const char *dataplane_service_trouble(const struct dataplane_link *link)
{
	if (!link)
		return "starting";
	switch (dataplane_link_trouble(link)) {
	case DATAPLANE_LINK_FINE:
		return "exchanging allocations and the kernel's routes with relay-dataplane";
	case DATAPLANE_LINK_NO_SOCKET:
		return ADVICE("relay-dataplane is not running, or is still starting: run "
			      "\"systemctl start relay-dataplane\", or see \"journalctl -u "
			      "relay-dataplane\" for why it ended",
			"relay-dataplane is not running, or is still starting: see the container's "
			"log");
	case DATAPLANE_LINK_FORBIDDEN:
		return "relay-controlplane may not connect to relay-dataplane: run both as the "
		       "same user";
	case DATAPLANE_LINK_BUSY:
		return "relay-dataplane is connected to another relay-controlplane";
	case DATAPLANE_LINK_VERSION:
		return "relay-dataplane is older than 0.5.0, or newer than relay-controlplane: "
		       "install both from one package, and restart them, which ends all calls";
	case DATAPLANE_LINK_BAD_MESSAGE:
		return "relay-dataplane sent an invalid message: install both programs from one "
		       "package and restart";
	case DATAPLANE_LINK_SILENT:
		return "relay-dataplane does not answer";
	case DATAPLANE_LINK_CLOSED:
		return "relay-dataplane closed the connection";
	}
	return "unknown";
}

static int open_state(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct dataplane *dataplane = calloc(1, sizeof(*dataplane));
	if (!dataplane)
		return -ENOMEM;
	dataplane->context = context;
	dataplane->opened_ms = clock_ms(CLOCK_MONOTONIC);
	*self = dataplane;
	return 0;
}

static void gauges_answered(void *context, const struct dataplane_answer *answer)
{
	struct dataplane *dataplane = context;
	struct api_gauges gauges;
	if (answer->result != 0 || answer->size != sizeof(gauges))
		return;
	memcpy(&gauges, answer->payload, sizeof(gauges));
	dataplane->host_error = (int)gauges.host_error;
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct dataplane *dataplane = self;
	(void)hello;
	(void)restarted;
	dataplane->host_error = 0;
	dataplane->fallback.name[0] = '\0';
	memset(dataplane->ports, 0, sizeof(dataplane->ports));
	memset(dataplane->received, 0, sizeof(dataplane->received));
	dataplane->looked_ms = 0;
	dataplane_link_request(
		dataplane->context->link, API_GAUGES, NULL, 0, gauges_answered, dataplane);
}

static void ports_answered(void *context, const struct dataplane_answer *answer)
{
	struct dataplane *dataplane = context;
	struct api_port port;
	if (answer->last || answer->size != sizeof(port))
		return;
	memcpy(&port, answer->payload, sizeof(port));
	if (port.port < CONFIG_PORTS_MAX)
		dataplane->ports[port.port] = port;
	if (port.has_exception & API_FALLBACK ||
		(strncmp(port.name, "pci:", 4) == 0 && strncmp(port.driver, "net_af_", 7) == 0))
		dataplane->fallback = port;
	// The same port again may have fewer: the dataplane was restarted.
	if (port.port != dataplane->stalled.port && port.stalls <= dataplane->stalled.stalls)
		return;
	dataplane->stalled = port;
	dataplane->stalled.name[sizeof(port.name) - 1] = '\0';
}

static void look(void *self, uint64_t age_ms)
{
	struct dataplane *dataplane = self;
	uint64_t now = clock_ms(CLOCK_MONOTONIC);
	if (dataplane->looked_ms && now - dataplane->looked_ms < age_ms)
		return;
	dataplane->looked_ms = now;
	dataplane_link_request(
		dataplane->context->link, API_PORTS, NULL, 0, ports_answered, dataplane);
}

static void workers_answered(void *context, const struct dataplane_answer *answer)
{
	struct dataplane *dataplane = context;
	struct api_worker worker;
	if (answer->last || answer->size != sizeof(worker))
		return;
	memcpy(&worker, answer->payload, sizeof(worker));
	if (worker.worker < CONFIG_CORES_MAX)
		dataplane->received[worker.worker] = worker.rx_packets;
}

static bool has_workers_to_steer(const struct dataplane *dataplane)
{
	const struct service_context *context = dataplane->context;
	return context->link && dataplane_link_up(context->link) && context->hello.workers > 1;
}

static void before_status(void *self)
{
	struct dataplane *dataplane = self;
	if (!has_workers_to_steer(dataplane))
		return;
	look(dataplane, 0);
	dataplane_link_request(
		dataplane->context->link, API_WORKERS, NULL, 0, workers_answered, dataplane);
}

static void tell_shares(const struct dataplane *dataplane, struct admin_reply *reply)
{
	char shares[CONFIG_CORES_MAX * sizeof("100 ")] = "";
	double all = 0;
	size_t length = 0;
	for (unsigned w = 0; w < CONFIG_CORES_MAX; w++)
		all += (double)dataplane->received[w];
	if (all == 0)
		return;
	for (unsigned w = 0; w < dataplane->context->hello.workers && w < CONFIG_CORES_MAX; w++)
		length += (size_t)snprintf(shares + length, sizeof(shares) - length, "%.0f ",
			100 * (double)dataplane->received[w] / all);
	admin_reply_line(reply, "shares", "%s%% of the received packets", shares);
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct dataplane *dataplane = self;
	if (!has_workers_to_steer(dataplane))
		return;
	for (unsigned p = 0; p < CONFIG_PORTS_MAX; p++) {
		const struct api_port *port = &dataplane->ports[p];
		if (port->name[0])
			admin_reply_line(reply, "steering", "%.63s: IPv4 %s, IPv6 %s", port->name,
				api_steering_name(port->steering[0]),
				api_steering_name(port->steering[1]));
	}
	tell_shares(dataplane, reply);
}

static void warn_of_steering(const struct api_port *port, struct warnings *warnings)
{
	if (port->steering[0] == API_STEERING_FAILED || port->steering[1] == API_STEERING_FAILED)
		// told: the name of a driver
		status_warn(warnings,
			"port %.63s puts packets on other queues than its driver %.31s has "
			"confirmed, so it now runs with plain RSS and hand-off, which is slower: "
			"update the NIC's firmware; a restart of relay-dataplane tries again",
			port->name, port->driver);
}

static void warn_of_tap(const struct api_port *port, struct warnings *warnings)
{
	if (port->has_exception & API_TAP_AWAY)
		status_warn(warnings,
			"port %.63s carries nothing, because its NIC was reset, is missing or does "
			"not "
			"open: the relay takes it when it is back; if it stays away, see the log "
			"of relay-dataplane, and check %s",
			port->name,
			port->has_exception & API_TAP
				? "with \"dpdk-devbind.py -s\" that it is bound to vfio-pci"
				: "with \"ip link\" that it is up");
	if (!(port->has_exception & API_TAP) &&
		port->has_exception & (API_TAP_MTU_MEMORY | API_TAP_MTU_PORT)) {
		status_warn(warnings,
			"port %.63s loses the largest datagrams, because it cannot follow the MTU "
			"of %.15s: lower that MTU%s; see the log of relay-dataplane",
			port->name, port->kernel_interface,
			port->has_exception & API_TAP_MTU_MEMORY ? " or raise [dataplane] memory"
								 : "");
		return;
	}
	if (port->has_exception & API_TAP_MTU_MEMORY)
		status_warn(warnings,
			"port %.63s has set the MTU of %.15s back, because larger buffers do not "
			"fit: raise [dataplane] memory to the figure in the log of "
			"relay-dataplane, "
			"restart it, and set the MTU again",
			port->name, port->kernel_interface);
	if (port->has_exception & API_TAP_MTU_PORT)
		status_warn(warnings,
			"port %.63s has set the MTU of %.15s back, because it cannot carry such "
			"frames: see the log of relay-dataplane, and configure a lower MTU; a "
			"restart of relay-dataplane ends this warning",
			port->name, port->kernel_interface);
	if (port->has_exception & (API_TAP_MACS | API_TAP_VLANS))
		status_warn(warnings,
			"the NIC of port %.63s has refused a %s of %.15s, which is unreachable "
			"now: "
			"if it is a virtual function, run \"ip link set PF vf N trust on\" on its "
			"host; otherwise remove that setting",
			port->name, port->has_exception & API_TAP_MACS ? "MAC address" : "VLAN",
			port->kernel_interface);
}

static const char *fallback_reason(const struct api_port *port)
{
	switch (port->has_exception & API_FALLBACK) {
	case API_FALLBACK_FAILED:
		return strncmp(port->name, "pci:", 4) == 0 ? "DPDK could not drive the NIC"
							   : "the driver refuses XDP";
	case API_FALLBACK_STEERING:
		return "the NIC put packets on other queues than its flow rules say";
	case API_FALLBACK_SHARING:
		return "[guard] unallocated leaves relayed ports to the kernel";
	default:
		return "the NIC is not bound to vfio-pci";
	}
}

static void counters(const void *self, struct admin_reply *reply)
{
	const struct dataplane *dataplane = self;
	const struct dataplane_link_counters *link =
		dataplane_link_counters(dataplane->context->link);
#define TELL(name)                                                                                 \
	admin_reply_counter(reply, API_COUNTER_EVENT, link->name, "control_link_%s", #name);
	DATAPLANE_LINK_COUNTERS(TELL)
#undef TELL
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct dataplane *dataplane = self;
	const struct dataplane_link *link = dataplane->context->link;
	if (!link || !dataplane_link_up(link)) {
		// Either daemon may be the first to start.
		bool starting = clock_ms(CLOCK_MONOTONIC) - dataplane->opened_ms < START_MS;
		status_warn_priority(warnings, starting ? LOG_INFO : LOG_ERR, "no dataplane: %s",
			dataplane_service_trouble(link));
		return;
	}
	if (dataplane->host_error)
		status_warn(warnings,
			"fragmented datagrams and local programs are not served, because the "
			"kernel refused what relay-dataplane needs for them (%s): see its log; it "
			"needs Linux 5.9 or later, CAP_NET_ADMIN, CAP_BPF and CAP_SYS_ADMIN",
			strerror(dataplane->host_error));
	if (dataplane->fallback.name[0])
		// told: the name of a driver
		status_warn(warnings,
			"port %.63s has fallen back to %.31s on %.15s, which is slower, because "
			"%s: %s",
			dataplane->fallback.name, dataplane->fallback.driver,
			dataplane->fallback.kernel_interface, fallback_reason(&dataplane->fallback),
			ADVICE_OR_LOG("see \"journalctl -u relay-dataplane\""));
	if (dataplane->stalled.stalls)
		status_warn(warnings,
			"port %s stopped sending and was reopened %u times since relay-dataplane "
			"started: see the kernel's log, or change it to af_packet:INTERFACE in "
			"[dataplane] port; a restart of relay-dataplane applies that, and ends "
			"this warning",
			dataplane->stalled.name, dataplane->stalled.stalls);
	for (unsigned p = 0; p < CONFIG_PORTS_MAX; p++) {
		warn_of_steering(&dataplane->ports[p], warnings);
		warn_of_tap(&dataplane->ports[p], warnings);
	}
}

// Those that the node, the status or several services ask for.
static const struct dataplane_layout answers[] = {
	DATAPLANE_LIST(API_COUNTERS, struct api_counter),
	DATAPLANE_LIST(API_PORTS, struct api_port),
	DATAPLANE_LIST(API_PORT_DETAILS, struct api_port_detail),
	DATAPLANE_LIST(API_WORKERS, struct api_worker),
	DATAPLANE_LIST(API_CONFIG_KEYS, struct api_config_key),
	DATAPLANE_ANSWER(API_GAUGES, struct api_gauges),
	DATAPLANE_ANSWER(API_NATIVE_DELIVER, struct api_native_delivered),
	{0},
};

const struct service dataplane_service = {
	.name = "dataplane",
	.what = "the state of the dataplane",
	.open = open_state,
	.free = free,
	.connected = connected,
	.answers = answers,
	.look = look,
	.before_status = before_status,
	.lines = lines,
	.counters = counters,
	.warn = warn,
};
