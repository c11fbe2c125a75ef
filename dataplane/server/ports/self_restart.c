// SPDX-License-Identifier: BSD-3-Clause
// See self_restart.h.

#include "dataplane/server/ports/self_restart.h"

#include "dataplane/port/kind.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/say.h"
#include "lib/host/clock_ms.h"
#include "lib/host/interface.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool self_restart_open(struct self_restart *restart, const struct config *config)
{
	struct self_restart_note *note = &restart->note;
	snprintf(restart->path, sizeof(restart->path), "%s/relay-dataplane.restarts",
		config->node.run);
	const int fd = open(restart->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	restart->fd = fd < 0 ? -errno : fd;
	const bool is_whole = fd >= 0 && read(fd, note, sizeof(*note)) == sizeof(*note);
	// The difference wraps around if the note has run out, and is too large after a reboot.
	if (is_whole && note->restarts.until_ms[LIFE_RESTARTS_MAX - 1] - clock_ms(CLOCK_BOOTTIME) <=
				LIFE_RESTARTS_MS)
		return true;
	memset(note, 0, sizeof(*note));
	return false;
}

void self_restart_forget(const struct self_restart *restart)
{
	unlink(restart->path);
}

static int write_note(const struct self_restart *restart, const struct self_restart_note *note)
{
	struct stat file;
	if (restart->fd < 0)
		return restart->fd;
	if (fstat(restart->fd, &file) == 0 && file.st_nlink == 0)
		return -ENOENT;
	return pwrite(restart->fd, note, sizeof(*note), 0) == sizeof(*note) ? 0 : -ENOSPC;
}

// Returns what the next start will find of its port `index`, which is like `port`.
static struct footprint_port foresee(
	const struct config *next, unsigned index, const struct port *port)
{
	const struct config_port *config = &next->dataplane.ports[index];
	const struct port_kind *kind = port_kind_of(config);
	struct footprint_port shape = buffers_shape(port);
	struct interface_facts facts;
	const bool found =
		kind->has_kernel &&
		interface_facts(kind->on_interface ? config->target : config->kernel, &facts) == 0;
	if (kind->on_interface)
		return footprint_port_of(next, index, found ? &facts : nullptr);
	if (found)
		shape.mtu = facts.mtu;
	return shape;
}

static struct fallback next; // of the latest check_start; too large for the stack

// A start that fails would end all calls.
static int check_start(const struct dataplane *dataplane, const struct port *port,
	struct life_wish wish, const struct fallback_reasons *reasons,
	char obstacle[static PORT_ERROR_SIZE])
{
	struct footprint_port shapes[PORTS_MAX] = {};
	fallback_choose(dataplane->configured, reasons, &next);
	// The ports of a ConnectX in a bond may become fewer or more.
	for (unsigned p = 0; p < next.config.dataplane.port_count; p++) {
		const int result = port_check(&next.config.dataplane.ports[p], obstacle);
		if (result != 0 && (p == port->index || !port_may_come(result)))
			return result;
		shapes[p] = foresee(
			&next.config, p, p < dataplane->port_count ? &dataplane->ports[p] : port);
	}
	if (wish.mtu > shapes[port->index].mtu)
		shapes[port->index].mtu = wish.mtu;
	// A port that serves, or one that is new, must not cost the tables their size.
	const bool ample = wish.need != LIFE_NEEDS_FALLBACK && wish.queues == 0;
	return buffers_judge(&next.config, shapes, ample, obstacle);
}

int self_restart_ask(struct dataplane *dataplane, const struct port *port, struct life_wish wish,
	const struct fallback_reasons *reasons, const char *cause,
	char obstacle[static PORT_ERROR_SIZE])
{
	struct self_restart *restart = &dataplane->self_restart;
	struct self_restart_note note = {.restarts = restart->note.restarts, .reasons = *reasons};
	struct pollfd keeper = {.fd = dataplane->restart.keeper};
	const bool lacks_keeper =
		dataplane->restart.ledger.memory && (keeper.fd < 0 || poll(&keeper, 1, 0) > 0);
	bool waits = restart->is_due || lacks_keeper || dataplane->recovery.lives.busy;
	for (unsigned p = 0; p < dataplane->port_count; p++)
		waits |= !dataplane->ports[p].away && !port_is_healthy(&dataplane->ports[p]);
	if (waits)
		return -EAGAIN;
	int result = check_start(dataplane, port, wish, reasons, obstacle);
	if (result)
		return result;
	const enum life_verdict verdict =
		life_restart(&note.restarts, port->index, wish, clock_ms(CLOCK_BOOTTIME));
	if (verdict == LIFE_IN_VAIN) {
		snprintf(obstacle, PORT_ERROR_SIZE, "a restart for that has not helped");
		return -EALREADY;
	}
	if (verdict == LIFE_TOO_OFTEN) {
		snprintf(obstacle, PORT_ERROR_SIZE,
			"the dataplane has restarted %u times within %u minutes, and waits before "
			"the next restart",
			LIFE_RESTARTS_MAX, LIFE_RESTARTS_MS / 60000);
		return -EBUSY;
	}
	const bool keeps_indexes = next.config.dataplane.port_count == dataplane->port_count;
	for (unsigned p = 0; keeps_indexes && p < dataplane->port_count; p++)
		if (dataplane->ports[p].tap_index)
			memcpy(note.taps[p], dataplane->ports[p].kernel_interface,
				sizeof(note.taps[p]));
	result = write_note(restart, &note);
	if (result) {
		snprintf(obstacle, PORT_ERROR_SIZE, "writing %s: %s; restart relay-dataplane",
			restart->path, strerror(-result));
		return result;
	}
	dataplane_say(LOG_NOTICE, "%s. Restarting for that", cause);
	restart->is_due = true;
	return 0;
}
