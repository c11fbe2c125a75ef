// SPDX-License-Identifier: BSD-3-Clause
// Browsers' calls by UDP and TLS over two memif ports, for scenarios/mix. Both ports are uplinks.
//
//   mix_load SOCKET MAC SOCKET MAC IPV4:PORT [IPV6]:PORT SECRET TENANTS TLS HANDSHAKES
//
// relayload's engine (relayload/engine.h) makes the calls. TLS percent of the clients use TLS.
// Their packets pass this namespace's TCP and its TUN interface "wire", which must exist. Datagrams
// go straight to the ports. Each line of input is a step, and prints a line of JSON:
//
//   calls=N      begins or ends calls until N are up
//   seconds=S    runs them at their true rate
#include "lib/net/address_text.h"
#include "perf/generator/call_ends.h"
#include "perf/generator/fail.h"
#include "perf/generator/memif_client.h"
#include "perf/relayload/engine.h"
#include "perf/relayload/verdict.h"

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sodium.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { PORTS = 2, SLOTS = 4096, LINK_US = 500000, CALLS_MAX = 20000 };

struct wire {
	struct memif_client ports[PORTS];
	struct flow_path paths[PORTS];
	struct call_ends ends;
	int tun;
	uint64_t segments[2]; // of TCP: sent and received
};

static int open_end(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	struct wire *wire = context;
	*local = call_ends_open(&wire->ends, end, ipv6);
	return 0;
}

static void close_end(void *context, unsigned end)
{
	struct wire *wire = context;
	call_ends_close(&wire->ends, end);
}

// Returns the buffer of a port's next frame. NULL: the ring is full, so the frame is lost.
static uint8_t *next_frame(const struct memif_client *port)
{
	return memif_client_room(port) ? memif_client_buffer(port, memif_client_slot(port, 0))
				       : NULL;
}

static void send_datagram(void *context, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	struct wire *wire = context;
	const unsigned n = end / 2 % PORTS;
	const struct net_endpoint from =
		call_ends_address(&wire->ends, end, to->address.family == NET_IPV6);
	uint8_t *frame = next_frame(&wire->ports[n]);
	if (frame)
		memif_client_write(&wire->ports[n],
			flow_write_datagram(frame, &wire->paths[n], &from, to, data, length));
}

// Sends the kernel's packets. Each client keeps to one uplink.
static void send_segments(struct wire *wire)
{
	uint8_t packet[ETH_DATA_LEN];
	for (ssize_t length; (length = read(wire->tun, packet, sizeof(packet))) > 0;) {
		const bool ipv6 = packet[0] >> 4 == 6;
		const unsigned n =
			packet[14] / 2 % PORTS; // x of the source, in both families (call_ends.h)
		struct ether_header header = {.ether_type = htons(ipv6 ? ETH_P_IPV6 : ETH_P_IP)};
		uint8_t *frame = next_frame(&wire->ports[n]);
		wire->segments[0]++;
		if (frame == NULL)
			continue;
		memcpy(header.ether_dhost, wire->paths[n].relay_mac, ETH_ALEN);
		memcpy(header.ether_shost, wire->paths[n].own_mac, ETH_ALEN);
		memcpy(mempcpy(frame, &header, sizeof(header)), packet, (size_t)length);
		memif_client_write(&wire->ports[n], (unsigned)(sizeof(header) + (size_t)length));
	}
}

static void receive_frames(struct wire *wire, struct memif_client *port, struct engine *engine)
{
	const unsigned count = memif_client_arrived(port);
	const uint64_t now = engine_now();
	for (unsigned i = 0, length; i < count; i++) {
		const uint8_t *frame = memif_client_read(port, &length);
		struct headers h;
		if (headers_parse(frame, length, &h) != HEADERS_UDP) {
			wire->segments[1] +=
				write(wire->tun, frame + ETH_HLEN, length - ETH_HLEN) > 0;
			continue;
		}
		const int end = call_ends_find(&wire->ends, &h);
		if (end >= 0)
			engine_receive(engine, (unsigned)end, frame + h.payload_offset,
				h.payload_length, now);
	}
	if (count)
		memif_client_release(port);
}

static bool poll_wire(void *context, struct engine *engine, bool idle)
{
	struct wire *wire = context;
	(void)idle;
	send_segments(wire);
	for (unsigned n = 0; n < PORTS; n++) {
		memif_client_publish_and_wake(&wire->ports[n]);
		receive_frames(wire, &wire->ports[n], engine);
	}
	return false;
}

static uint64_t count_dropped(void *context)
{
	(void)context;
	return 0;
}

static void open_wire(struct wire *wire, char *const *words)
{
	struct ifreq request = {.ifr_name = "wire", .ifr_flags = IFF_TUN | IFF_NO_PI};
	wire->tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (wire->tun < 0 || ioctl(wire->tun, TUNSETIFF, &request) != 0)
		fail("cannot open the TUN interface", strerror(errno));
	for (size_t n = 0; n < PORTS; n++) {
		wire->paths[n] = memif_client_path(words[2 * n + 1]);
		memif_client_open(&wire->ports[n], words[2 * n], SLOTS);
	}
	usleep(LINK_US); // a device drops frames until it has seen that both links are up
}

static void print_trial(const struct wire *wire, const struct engine_trial *t)
{
	char failure[VERDICT_TEXT_SIZE];
	printf("{\"calls\":%u,\"sent\":%lu,\"lost\":%lu,\"handshakes\":%u,\"segments_in\":%lu,"
	       "\"segments_out\":%lu,\"p50_us\":%lu,\"p99_us\":%lu,\"generator_limit\":%s,"
	       "\"failure\":\"%s\"}\n",
		t->calls, t->sent, verdict_lost(t), t->handshakes, wire->segments[0],
		wire->segments[1], histogram_quantile(&t->latency, 0.5) / 1000,
		histogram_quantile(&t->latency, 0.99) / 1000,
		engine_was_limit(t) ? "true" : "false", verdict_explain(&t->failure, failure));
	fflush(stdout);
}

int main(int argc, char **argv)
{
	static struct wire wire;
	struct engine_plan plan = {.user = "bench",
		.expiry = time(NULL) + 86400,
		.tls_port = 5349,
		.mix = MIX_BROWSERS,
		.engines = 1,
		.setup_rate = 1000,
		.call_seconds = MIX_CALL_SECONDS,
		.late_ms = 100};
	if (argc != 11 || net_endpoint_parse(argv[5], &plan.server[0]) ||
		net_endpoint_parse(argv[6], &plan.server[1]) ||
		sscanf(argv[8], "%u", &plan.tenants) != 1 ||
		sscanf(argv[9], "%u", &plan.mix.tls) != 1 ||
		sscanf(argv[10], "%u", &plan.handshakes) != 1)
		fail("expected SOCKET MAC SOCKET MAC IPV4:PORT [IPV6]:PORT SECRET TENANTS TLS "
		     "HANDSHAKES",
			NULL);
	if (sodium_init() < 0)
		fail("libsodium does not start", NULL);
	plan.secret = argv[7];
	open_wire(&wire, argv + 1);

	const struct engine_transport transport = {
		&wire, open_end, close_end, send_datagram, poll_wire, count_dropped};
	struct engine *engine = engine_open(&plan, 0, CALLS_MAX + ENGINE_DIRECT_CALLS, &transport);
	const struct engine_trial *trial = NULL;
	for (char step[64]; fgets(step, sizeof(step), stdin); print_trial(&wire, trial)) {
		unsigned calls;
		double seconds;
		memset(wire.segments, 0, sizeof(wire.segments));
		if (sscanf(step, "calls=%u", &calls) == 1 && calls > 0 && calls <= CALLS_MAX)
			trial = engine_settle(engine, calls);
		else if (sscanf(step, "seconds=%lf", &seconds) == 1 && trial)
			engine_run(engine, seconds, 0);
		else
			fail("expected a step that mix_load.c lists", step);
	}
	return 0;
}
