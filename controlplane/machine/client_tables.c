// SPDX-License-Identifier: BSD-3-Clause
// See client_tables.h.
#include "controlplane/machine/client_tables.h"

#include "controlplane/machine/netlink.h"
#include "controlplane/machine/sockets.h"
#include "lib/host/conntrack.h"
#include "lib/log/advice.h"
#include "lib/net/special_ranges.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

// These limits keep one check short on a busy machine. Connection tracking lists its entries in the
// order of a keyed hash, so the first ones are a fair sample.
enum { DESTROYED_MAX = 16384, TRACKED_MAX = 4096 };

static bool is_listener(const struct net_endpoint *listener, const struct net_endpoint *at)
{
	return listener->port == at->port && sockets_meet(listener, &at->address, 1);
}

// Tells whether clients reach the relay at that endpoint.
static bool is_served(const struct config *config, uint8_t protocol, const struct net_endpoint *at)
{
	bool is_ours = false;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		is_ours |= net_address_equal(&config->address.listen[i], &at->address);
	if (protocol != IPPROTO_TCP)
		return protocol == IPPROTO_UDP && is_ours && at->port == config->address.port;
	bool found = config->services.enabled && is_listener(&config->services.listen, at);
	if (!config->front.enabled)
		return found;
	for (unsigned i = 0; i < CONFIG_FRONT_PORTS_MAX && config->front.ports[i]; i++)
		found |= is_ours && at->port == config->front.ports[i];
	for (unsigned i = 0; i < config->front.listen_count; i++)
		found |= is_listener(&config->front.listen[i], at);
	return found;
}

// The relay's own probes and a proxy on this machine are no clients.
static bool is_client(const struct config *config, const struct conntrack_flow *flow)
{
	return !special_range_loopback(&flow->from.address) &&
	       !net_address_equal(&flow->from.address, &flow->to.address) &&
	       is_served(config, flow->protocol, &flow->to);
}

// ---- TIME_WAIT ----

struct diag_request {
	struct nlmsghdr header;
	struct inet_diag_req_v2 body;
};

struct sweep {
	const struct config *config;
	int fd; // for SOCK_DESTROY, because the other socket is busy with the dump
	unsigned count;
	int error;
};

static struct diag_request diag_request(uint16_t type, uint16_t flags, uint8_t family)
{
	return (struct diag_request){
		.header = {.nlmsg_len = sizeof(struct diag_request),
			.nlmsg_type = type,
			.nlmsg_flags = NLM_F_REQUEST | flags},
		.body = {.sdiag_family = family,
			.sdiag_protocol = IPPROTO_TCP,
			.idiag_states = 1 << TCP_TIME_WAIT},
	};
}

// The id has the socket's cookie, so a new connection between the same ports is safe. The kernel
// answers within the call, and only with an error.
static int destroy(int fd, const struct inet_diag_msg *found)
{
	struct diag_request request = diag_request(SOCK_DESTROY, 0, found->idiag_family);
	struct {
		struct nlmsghdr header;
		int error;
	} answer = {0};
	request.body.id = found->id;
	if (send(fd, &request, sizeof(request), 0) < 0)
		answer.error = -errno;
	else
		(void)recv(fd, &answer, sizeof(answer), MSG_DONTWAIT);
	explicit_bzero(&request, sizeof(request));
	return answer.error == -ENOENT || answer.error == -ESTALE ? 0 : answer.error;
}

static struct net_address address_of(uint8_t family, const void *bytes)
{
	return family == AF_INET ? net_address_v4(bytes) : net_address_v6(bytes);
}

static int take_socket(const struct nlmsghdr *message, void *context)
{
	struct sweep *sweep = context;
	const struct inet_diag_msg *found = mnl_nlmsg_get_payload(message);
	if (mnl_nlmsg_get_payload_len(message) < sizeof(*found))
		return MNL_CB_OK;
	struct conntrack_flow flow = {.protocol = IPPROTO_TCP,
		.from.address = address_of(found->idiag_family, found->id.idiag_dst),
		.to = {.address = address_of(found->idiag_family, found->id.idiag_src),
			.port = ntohs(found->id.idiag_sport)}};
	if (is_client(sweep->config, &flow)) {
		sweep->error = destroy(sweep->fd, found);
		sweep->count++;
	}
	explicit_bzero(&flow, sizeof(flow));
	return sweep->error || sweep->count >= DESTROYED_MAX ? MNL_CB_STOP : MNL_CB_OK;
}

int client_tables_end_time_wait(const struct config *config)
{
	static const uint8_t families[] = {AF_INET, AF_INET6};
	if (!config->front.enabled && !config->services.enabled)
		return 0;
	struct sweep sweep = {.config = config,
		.fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)};
	if (sweep.fd < 0)
		return 0;
	for (size_t i = 0; i < sizeof(families) && !sweep.error; i++) {
		struct diag_request request =
			diag_request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, families[i]);
		sweep.count = 0;
		netlink_ask(NETLINK_SOCK_DIAG, &request.header, take_socket, &sweep);
	}
	close(sweep.fd);
	return sweep.error;
}

// ---- connection tracking ----

struct search {
	const struct config *config;
	struct client_tables *tables;
	unsigned count;
};

static int take_flow(const struct nlmsghdr *message, void *context)
{
	struct search *search = context;
	struct conntrack_flow flow;
	if (conntrack_parse_untranslated(message, &flow) && is_client(search->config, &flow)) {
		search->tables->tracked_protocol = flow.protocol;
		search->tables->tracked_port = flow.to.port;
	}
	explicit_bzero(&flow, sizeof(flow));
	return search->tables->tracked_port || ++search->count == TRACKED_MAX ? MNL_CB_STOP
									      : MNL_CB_OK;
}

void client_tables_check(struct client_tables *tables, const struct config *config)
{
	struct search search = {.config = config, .tables = tables};
	struct conntrack_request request;
	tables->time_wait_error = client_tables_end_time_wait(config);
	tables->tracked_port = 0;
	if (tables->lacks_ctnetlink || !conntrack_in_use())
		return;
	conntrack_ask_all(&request);
	tables->lacks_ctnetlink =
		netlink_ask(NETLINK_NETFILTER, &request.header, take_flow, &search) == -EINVAL;
}

// These warnings come and go with the clients, so they stay out of the log.
void client_tables_warn(const struct client_tables *tables, struct warnings *warnings)
{
	if (tables->time_wait_error)
		status_warn_priority(warnings, LOG_INFO,
			"the kernel lists TCP clients for a minute after they have left (ss -tan), "
			"and %s: run \"sysctl -w net.ipv4.tcp_max_tw_buckets=0\"%s",
			tables->time_wait_error == -EPERM
				? "relay-controlplane lacks CAP_NET_ADMIN to remove them"
				: "it does not let relay-controlplane remove them",
			ADVICE(", and add that setting to /etc/sysctl.d",
				" on the host, or pass that setting with --sysctl if the container "
				"has its own network"));
	if (tables->tracked_port)
		status_warn_priority(warnings, LOG_INFO,
			"the firewall's connection tracking lists clients for minutes after they "
			"have left: add the notrack rules of docs/operators/firewall.md, then run "
			"\"conntrack -D -p %s --dport %u\"",
			tables->tracked_protocol == IPPROTO_TCP ? "tcp" : "udp",
			tables->tracked_port);
}
