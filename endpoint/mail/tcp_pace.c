// SPDX-License-Identifier: BSD-3-Clause
// See tcp_pace.h.
#include "endpoint/mail/tcp_pace.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

static void set_rate(int socket, double bytes_a_second)
{
	const uint32_t rate = bytes_a_second < UINT32_MAX ? (uint32_t)bytes_a_second : UINT32_MAX;

	(void)setsockopt(socket, SOL_SOCKET, SO_MAX_PACING_RATE, &rate, sizeof(rate));
}

void tcp_pace(struct tcp_pace *pace, int socket, bool yields, uint64_t now_ns)
{
	struct tcp_info info = {0};
	socklen_t size = sizeof(info);

	if (yields && !pace->yields)
		bucket_begin(&pace->bucket, now_ns);
	if (!yields && pace->yields)
		set_rate(socket, UINT32_MAX);
	pace->yields = yields;
	if (!yields || getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return;
	// Between two requests the line is idle, which says nothing of the rate.
	if (info.tcpi_delivered != pace->delivered && info.tcpi_notsent_bytes > 0)
		bucket_round_trip(&pace->bucket, info.tcpi_rtt * UINT64_C(1000), now_ns);
	pace->delivered = info.tcpi_delivered;
	(void)bucket_due(&pace->bucket, now_ns);
	set_rate(socket, pace->bucket.rate * 1e9);
}
