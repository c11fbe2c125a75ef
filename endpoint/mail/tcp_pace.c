// SPDX-License-Identifier: BSD-3-Clause
// See tcp_pace.h.
#include "endpoint/mail/tcp_pace.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

enum {
	NS_A_MS = 1000000,
	BLUR_NS = 2 * TCP_PACE_MS * NS_A_MS, // both ends of a round trip are seen late
	DELAYED_NS =
		40 * NS_A_MS, // Linux waits so long for a second segment before it acknowledges
};

static void set_rate(int socket, double bytes_a_second)
{
	const uint32_t rate = bytes_a_second < UINT32_MAX ? (uint32_t)bytes_a_second : UINT32_MAX;

	(void)setsockopt(socket, SOL_SOCKET, SO_MAX_PACING_RATE, &rate, sizeof(rate));
}

// Gives the bucket the round trip of the newest bytes that are acknowledged.
static void measure(struct tcp_pace *pace, const struct tcp_info *info, uint64_t now_ns)
{
	const bool single = info->tcpi_bytes_acked - pace->acknowledged <= info->tcpi_snd_mss;
	uint64_t ns = 0;

	pace->acknowledged = info->tcpi_bytes_acked;
	for (; pace->count > 0 && pace->marks[pace->first].sent <= pace->acknowledged;
		pace->count--) {
		ns = now_ns - pace->marks[pace->first].at_ns;
		pace->first = (pace->first + 1) % TCP_PACE_MARKS;
	}
	const uint64_t least_ns = info->tcpi_min_rtt * UINT64_C(1000);
	// Between two requests the line is idle, which says nothing of the rate.
	if (ns == 0 || info->tcpi_notsent_bytes == 0)
		return;
	if (single && ns + BLUR_NS >= least_ns + DELAYED_NS)
		ns = ns > DELAYED_NS ? ns - DELAYED_NS : 0;
	bucket_round_trip(&pace->bucket, ns > least_ns + BLUR_NS ? ns - BLUR_NS : least_ns, now_ns);
}

static void mark(struct tcp_pace *pace, const struct tcp_info *info, uint64_t now_ns)
{
	const uint64_t sent = info->tcpi_bytes_sent - info->tcpi_bytes_retrans;

	if (sent < pace->sent) // another connection
		pace->count = 0;
	if (sent != pace->sent && pace->count < TCP_PACE_MARKS)
		pace->marks[(pace->first + pace->count++) % TCP_PACE_MARKS] =
			(struct tcp_mark){sent, now_ns};
	pace->sent = sent;
}

void tcp_pace(struct tcp_pace *pace, int socket, bool yields, uint64_t now_ns)
{
	struct tcp_info info = {0};
	socklen_t size = sizeof(info);

	if (yields && !pace->yields) {
		bucket_begin(&pace->bucket, now_ns);
		pace->count = 0;
	}
	if (!yields && pace->yields)
		set_rate(socket, UINT32_MAX);
	pace->yields = yields;
	if (!yields || getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return;
	measure(pace, &info, now_ns);
	mark(pace, &info, now_ns);
	(void)bucket_due(&pace->bucket, now_ns);
	set_rate(socket, pace->bucket.rate * 1e9);
}
