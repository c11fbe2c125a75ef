// SPDX-License-Identifier: BSD-3-Clause
// See copies.h.
#include "controlplane/keeper/copies.h"

#include "lib/host/descriptors.h"

#include <linux/filter.h>
#include <sys/stat.h>

#include <stdlib.h>

enum {
	GROUP = 64,
	SPARE = 256, // open files that are left to the rest of the control plane
};

static bool grow(struct copies *copies, size_t size)
{
	if (size <= copies->size)
		return true;
	int *fds = realloc(copies->fds, size * sizeof(*fds));
	if (!fds)
		return false;
	copies->fds = fds;
	while (copies->size < size)
		fds[copies->size++] = -1;
	return true;
}

void copies_change(
	struct copies *copies, const struct keeper_copies *change, int *fds, unsigned count)
{
	const size_t first = (size_t)change->group * GROUP;
	const bool fits = change->group < KEEPER_GROUPS && grow(copies, first + GROUP);
	const int limit = getdtablesize() - SPARE;
	unsigned taken = 0;
	for (unsigned bit = 0; fits && bit < GROUP; bit++) {
		if (!(change->changed >> bit & 1))
			continue;
		descriptors_close(&copies->fds[first + bit], 1);
		if (change->attached >> bit & 1 && taken < count && fds[taken] < limit)
			copies->fds[first + bit] = fds[taken++];
	}
	copies->incomplete |= (int)taken < __builtin_popcountll(change->attached);
	descriptors_close(fds + taken, count - taken);
}

void copies_retire(const struct copies *copies)
{
	struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
	const struct sock_fprog filter = {1, &drop};
	const int on = 1;
	// SO_REUSEPORT admits only sockets of the same user.
	for (size_t i = 0; i < copies->size; i++) {
		const int fd = copies->fds[i];
		struct sockaddr peer;
		socklen_t size = sizeof(peer);
		// A connected socket only holds its port, and needs no costly filter.
		if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) == 0 &&
			getpeername(fd, &peer, &size) != 0)
			setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));
	}
}

void copies_close_taps(struct copies *copies)
{
	struct stat status;
	for (size_t i = 0; i < copies->size; i++)
		if (copies->fds[i] >= 0 && fstat(copies->fds[i], &status) == 0 &&
			S_ISCHR(status.st_mode))
			descriptors_close(&copies->fds[i], 1);
}

void copies_close(struct copies *copies)
{
	descriptors_close(copies->fds, (unsigned)copies->size);
	free(copies->fds);
	*copies = (struct copies){0};
}
