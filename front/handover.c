// SPDX-License-Identifier: BSD-3-Clause
// One front replaces the other, and no connection ends. `relay-front --replace` starts the new one.
// When that has its settings and rings and knows the relay's health, it gets the listening sockets:
//
//     new                          relay-controlplane                          old
//      | struct front_replace, an end of a socket pair | the same               |
//      |---------------------------------------------->|----------------------->|
//      |                          the listening sockets                         |
//      |<-----------------------------------------------------------------------|
//      |                      a byte: both accept clients now                   |
//      |----------------------------------------------------------------------->|
//      |                       the end: only the new one does                   |
//      |<-----------------------------------------------------------------------|
//
// Then the old one serves its clients until they have gone, for [front] linger at most. If there is
// none, the new one gets its own end back, and asks again for a while. If something fails before
// the byte, the old one goes on as before.
//
// The dataplane serves only two fronts, so a quick rollback cannot start a third. Instead, SIGUSR1
// makes the old one take the role of the new one, and ask for the listening sockets again.
#include "front/private.h"

#include "lib/host/descriptors.h"
#include "front/metrics.h"

#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <systemd/sd-daemon.h>

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <syslog.h>

enum {
	PATIENCE_MS = 10000,
	REFUSED_MS = 1000, // the dataplane may still be ending a front that has gone
	HEALTH_MS = 3000,  // for the first result of the probe; a broken relay gives none
};

// The caller's process waits, and tells by its exit status whether the new front serves.
int handover_fork(struct front *front)
{
	int pipes[2];
	char byte;
	if (pipe(pipes) != 0)
		return -errno;
	pid_t child = fork();
	if (child < 0)
		return -errno;
	if (child > 0) {
		close(pipes[1]);
		exit(read(pipes[0], &byte, 1) == 1 ? EXIT_SUCCESS : EXIT_FAILURE);
	}
	close(pipes[0]);
	// systemd takes only a process for the service's main one whose parent it is.
	child = fork();
	if (child != 0)
		_exit(child < 0);
	front->handover.state = HANDOVER_COMES;
	front->handover.caller = pipes[1];
	return 0;
}

static void turn_to(struct front *front, enum handover_state state, uint64_t lasts_ms)
{
	front->handover.state = state;
	front->handover.until_ms = front->now_ms + lasts_ms;
}

static void end_talk(struct front *front)
{
	descriptors_close(&front->handover.fd, 1);
}

// ---- the new one ----

static void fail(struct front *front, const char *reason)
{
	front_say(LOG_ERR, "the running relay-front was not replaced: %s", reason);
	front->done = front->failed = true;
}

static void serve(struct front *front)
{
	end_talk(front);
	turn_to(front, HANDOVER_NONE, 0);
	accept_tick(front);
	metrics_take_port(front->metrics);
	sd_notifyf(0, "READY=1\nMAINPID=%d", (int)getpid());
	front_say(LOG_INFO, "this process now accepts new connections, with version " FULL_VERSION
			    "; any earlier connections stay with their process until they end");
	if (write(front->handover.caller, "", 1) < 0) {
		// The caller did not wait.
	}
	descriptors_close(&front->handover.caller, 1);
}

static void ask(struct front *front)
{
	const struct front_replace message = {.version = FRONT_SETTINGS_VERSION};
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
		fail(front, strerror(errno));
		return;
	}
	front->handover.fd = ends[0];
	int result = front_watch(front, ends[0], TAG_HANDOVER, EPOLLIN, true);
	if (result == 0)
		result =
			descriptors_send(front->control.fd, &message, sizeof(message), &ends[1], 1);
	close(ends[1]);
	if (result < 0)
		fail(front, strerror(-result));
	else
		turn_to(front, HANDOVER_ASKS, PATIENCE_MS);
}

// Looks for the old front again, because it needs a moment to connect to a restarted control plane.
// Without the handover, both fronts would go on and compete for the ports.
static void ask_again(struct front *front)
{
	if (front->handover.alone_ms == 0)
		front->handover.alone_ms = front->now_ms + PATIENCE_MS;
	if (front->now_ms < front->handover.alone_ms)
		turn_to(front, HANDOVER_COMES, PATIENCE_MS);
	else
		serve(front);
}

static void take(struct front *front)
{
	int fds[DESCRIPTORS_MAX];
	unsigned count;
	char byte = 0;
	ssize_t length = descriptors_receive(front->handover.fd, &byte, 1, fds, &count);
	if (length == -EAGAIN)
		return;
	if (length <= 0 || send(front->handover.fd, "", 1, MSG_NOSIGNAL) != 1) {
		descriptors_close(fds, count);
		fail(front, "it has ended meanwhile, or stopped listening");
		return;
	}
	for (unsigned i = 0; i < count; i++)
		accept_adopt(front, fds[i]);
	turn_to(front, HANDOVER_TAKES, PATIENCE_MS);
}

static void wait_for_all(struct front *front)
{
	const bool refused = front->dataplane.error == EACCES;
	if (front->handover.until_ms == 0)
		turn_to(front, HANDOVER_COMES, PATIENCE_MS);
	const uint64_t waited_ms = front->now_ms + PATIENCE_MS - front->handover.until_ms;
	if (front->control.whole && links_complete(front)) {
		// Before that, this front would answer /ready with 503 for a healthy relay.
		if (metrics_knows_health(front->metrics) || waited_ms >= HEALTH_MS ||
			front->handover.alone_ms != 0)
			ask(front);
		return;
	}
	if (refused && waited_ms >= REFUSED_MS)
		fail(front,
			"an older relay-front process still has connections; try again when they "
			"have ended, or end them all with \"systemctl restart relay-front\"");
	else if (front->now_ms >= front->handover.until_ms)
		fail(front, front->control.whole ? "the dataplane does not answer"
						 : "relay-controlplane does not answer");
}

// ---- the old one ----

void handover_asked(struct front *front, int fd)
{
	int fds[DESCRIPTORS_MAX];
	end_talk(front);
	if (front->handover.state == HANDOVER_ASKS) { // our own end: there is no other front
		close(fd);
		ask_again(front);
		return;
	}
	static_assert((int)DESCRIPTORS_MAX >= (int)LISTENERS_MAX, "room for all");
	front->handover.fd = fd;
	if (front_watch(front, fd, TAG_HANDOVER, EPOLLIN, true) == 0 &&
		descriptors_send(fd, "", 1, fds, accept_list(front, fds)) == 0)
		turn_to(front, HANDOVER_GIVES, 0);
	else
		end_talk(front);
}

static void leave(struct front *front)
{
	char byte;
	ssize_t length = recv(front->handover.fd, &byte, 1, MSG_DONTWAIT);
	if (length < 0 && errno == EAGAIN)
		return;
	if (length == 1) {
		accept_close(front);
		metrics_close(front->metrics);
		front->metrics = NULL;
		turn_to(front, HANDOVER_LEAVES, front->control.settings.linger * 1000ull);
		front_say(LOG_INFO,
			"another relay-front now accepts new connections; %u connections stay with "
			"this process",
			front->limits->live);
	} else {
		turn_to(front, HANDOVER_NONE, 0);
	}
	end_talk(front);
}

static void come_back(struct front *front)
{
	front->metrics = metrics_open(front->run);
	if (!front->metrics || front_watch(front, metrics_descriptor(front->metrics), TAG_METRICS,
				       EPOLLIN, true) < 0) {
		fail(front, "out of memory");
		return;
	}
	// It has not connected to a restarted control plane, so its settings may be old.
	front->control.whole &= front->control.fd >= 0;
	front->handover.alone_ms = 0;
	turn_to(front, HANDOVER_COMES, PATIENCE_MS);
}

// ---- both ----

void handover_signalled(struct front *front)
{
	struct signalfd_siginfo info;
	if (read(front->signals, &info, sizeof(info)) != sizeof(info))
		return;
	if (info.ssi_signo != SIGUSR1)
		front->done = true;
	else if (front->handover.state == HANDOVER_LEAVES)
		come_back(front);
}

void handover_ready(struct front *front)
{
	switch (front->handover.state) {
	case HANDOVER_ASKS:
		take(front);
		return;
	case HANDOVER_TAKES:
		serve(front);
		return;
	case HANDOVER_GIVES:
		leave(front);
		return;
	default:
		return;
	}
}

void handover_tick(struct front *front)
{
	const bool late = front->now_ms >= front->handover.until_ms;
	switch (front->handover.state) {
	case HANDOVER_COMES:
		wait_for_all(front);
		return;
	case HANDOVER_ASKS:
		if (late)
			fail(front, "it does not answer");
		return;
	case HANDOVER_TAKES:
		if (late)
			serve(front);
		return;
	case HANDOVER_LEAVES:
		front->done |= late || front->limits->live == 0;
		return;
	default:
		return;
	}
}
