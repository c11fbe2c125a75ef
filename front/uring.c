// SPDX-License-Identifier: BSD-3-Clause
// See uring.h, io_uring_setup(2) and io_uring_register(2).
#include "front/uring.h"

#include "front/unsent.h"

#include "dataplane/api/front.h"

#include <linux/io_uring.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { COMPLETIONS = 2 * URING_BATCH, REQUESTS_SIZE = URING_BATCH * sizeof(struct io_uring_sqe) };

// Both queues are empty between two calls. The kernel touches them only during a system call of the
// ring's thread.
struct uring {
	int fd;
	uint32_t *sq_head, *sq_tail, *sq_array, *cq_head, *cq_tail;
	struct io_uring_sqe *requests;
	const struct io_uring_cqe *completions;
	uint8_t *queues;
	size_t queues_size;
};

static struct uring *spares[FRONT_THREADS_MAX];
static unsigned spare_count;

// ---- beginning and end ----

static bool tell(const struct uring *uring, unsigned opcode, const void *argument, unsigned count)
{
	return syscall(SYS_io_uring_register, uring->fd, opcode, argument, count) == 0;
}

static void *map(const struct uring *uring, size_t size, off_t offset)
{
	void *at = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, uring->fd, offset);
	return at == MAP_FAILED ? NULL : at;
}

static void *field(const struct uring *uring, uint32_t offset)
{
	return uring->queues + offset;
}

static bool map_queues(struct uring *uring, const struct io_uring_params *made)
{
	const size_t sq_end = made->sq_off.array + URING_BATCH * sizeof(uint32_t);
	const size_t cq_end = made->cq_off.cqes + COMPLETIONS * sizeof(struct io_uring_cqe);
	uring->queues_size = sq_end > cq_end ? sq_end : cq_end;
	uring->queues = map(uring, uring->queues_size, IORING_OFF_SQ_RING);
	uring->requests = map(uring, REQUESTS_SIZE, IORING_OFF_SQES);
	if (!uring->queues || !uring->requests)
		return false;
	uring->sq_head = field(uring, made->sq_off.head);
	uring->sq_tail = field(uring, made->sq_off.tail);
	uring->sq_array = field(uring, made->sq_off.array);
	uring->cq_head = field(uring, made->cq_off.head);
	uring->cq_tail = field(uring, made->cq_off.tail);
	uring->completions = field(uring, made->cq_off.cqes);
	return true;
}

// Returns 0 or a negative errno.
static int add_spare(void)
{
	// The kernel takes one such list for a ring, and applies it from the ring's first request.
	static const struct io_uring_restriction allowed[] = {
		{.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_RECV},
		{.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_SEND},
		// Newer kernels restrict registrations only if the list names one. This one fails
		// on a ring that is enabled.
		{.opcode = IORING_RESTRICTION_REGISTER_OP,
			.register_op = IORING_REGISTER_ENABLE_RINGS},
	};
	struct io_uring_params made = {.cq_entries = COMPLETIONS,
		.flags = IORING_SETUP_R_DISABLED | IORING_SETUP_CQSIZE |
			 IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
	struct uring *uring = calloc(1, sizeof(*uring));
	if (!uring)
		return -ENOMEM;
	uring->fd = (int)syscall(SYS_io_uring_setup, URING_BATCH, &made);
	if (uring->fd >= 0 &&
		tell(uring, IORING_REGISTER_RESTRICTIONS, allowed,
			sizeof(allowed) / sizeof(*allowed)) &&
		map_queues(uring, &made)) {
		spares[spare_count++] = uring;
		return 0;
	}
	const int result = -errno;
	uring_close(uring);
	return result;
}

int uring_prepare(void)
{
	const long cpus = sysconf(_SC_NPROCESSORS_ONLN);
	int result = 0;
	while (result == 0 && spare_count < cpus && spare_count < FRONT_THREADS_MAX)
		result = add_spare();
	return spare_count > 0 ? 0 : result;
}

struct uring *uring_take(void)
{
	return spare_count > 0 ? spares[--spare_count] : NULL;
}

void uring_close_spares(void)
{
	while (spare_count > 0)
		uring_close(uring_take());
}

struct uring *uring_enable(struct uring *uring)
{
	if (!uring || tell(uring, IORING_REGISTER_ENABLE_RINGS, NULL, 0))
		return uring;
	uring_close(uring);
	return NULL;
}

void uring_close(struct uring *uring)
{
	if (!uring)
		return;
	if (uring->queues)
		munmap(uring->queues, uring->queues_size);
	if (uring->requests)
		munmap(uring->requests, REQUESTS_SIZE);
	if (uring->fd >= 0)
		close(uring->fd);
	free(uring);
}

// ---- transfers ----

static int flags_of(bool sends)
{
	return sends ? UNSENT_FLAGS : MSG_DONTWAIT;
}

// Returns how many of the transfers the kernel has made. They are the first ones.
static unsigned run_together(
	struct uring *uring, bool sends, struct uring_transfer *transfers, unsigned count)
{
	const uint32_t first = *uring->sq_head;
	for (unsigned i = 0; i < count; i++) {
		uring->requests[i] =
			(struct io_uring_sqe){.opcode = sends ? IORING_OP_SEND : IORING_OP_RECV,
				.fd = transfers[i].fd,
				.addr = (uintptr_t)transfers[i].bytes,
				.len = transfers[i].length,
				.msg_flags = (unsigned)flags_of(sends),
				.user_data = i};
		uring->sq_array[(first + i) % URING_BATCH] = i;
	}
	*uring->sq_tail = first + count;
	syscall(SYS_io_uring_enter, uring->fd, count, 0, 0, NULL, (size_t)0);
	const unsigned made = *uring->sq_head - first;
	*uring->sq_tail = first + made; // withdraws the rest
	// A socket that is not ready fails at once, but the kernel may report that only now.
	while (*uring->cq_tail - *uring->cq_head < made)
		syscall(SYS_io_uring_enter, uring->fd, 0, made, IORING_ENTER_GETEVENTS, NULL,
			(size_t)0);
	for (unsigned i = 0; i < made; i++) {
		const struct io_uring_cqe *done =
			&uring->completions[(*uring->cq_head)++ % COMPLETIONS];
		transfers[done->user_data].result = done->res;
	}
	return made;
}

void uring_run(struct uring *uring, bool sends, struct uring_transfer *transfers, unsigned count)
{
	const unsigned made = uring && count > 1 ? run_together(uring, sends, transfers, count) : 0;
	for (struct uring_transfer *one = transfers + made; one < transfers + count; one++) {
		const ssize_t result =
			sends ? send(one->fd, one->bytes, one->length, flags_of(sends))
			      : recv(one->fd, one->bytes, one->length, flags_of(sends));
		one->result = result < 0 ? -errno : (int)result;
	}
}
