// SPDX-License-Identifier: BSD-3-Clause
// See unsent.h.
#include "front/unsent.h"

#include "front/tls.h"

#include <linux/tcp.h>
#include <netinet/in.h>

#include <stdint.h>

// Less than half a second of speech. With less, a single packet that the kernel paces would make
// the next write fail.
constexpr int UNSENT_MAX = 2048;

void unsent_limit(int fd)
{
	const int most = UNSENT_MAX;
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &most, sizeof(most));
}

size_t unsent_room(int fd)
{
	struct tcp_info info = {};
	socklen_t size = sizeof(info);
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_snd_cwnd == 0)
		return SIZE_MAX;
	if (info.tcpi_notsent_bytes >= UNSENT_MAX)
		return 0;
	// Half the congestion window, in segments that are full with the bytes that TLS adds.
	const size_t room = (size_t)(info.tcpi_snd_cwnd + 1) / 2 * info.tcpi_snd_mss;
	return room > 2 * (size_t)TLS_SEAL_ADDS ? room - TLS_SEAL_ADDS : TLS_SEAL_ADDS;
}
