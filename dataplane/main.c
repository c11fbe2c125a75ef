// SPDX-License-Identifier: BSD-3-Clause
// relay-dataplane: reads the configuration, brings up DPDK, ports, tables and workers, serves until
// it is told to stop, and takes everything down in the reverse order. Prints
// about the start, the end and what is wrong, never about a packet.

#include "dataplane/port/eal.h"
#include "dataplane/port/kind.h"
#include "dataplane/port/kinds/fallback.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/port/udp_holds.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/listen_ports.h"
#include "dataplane/server/host/sink_sockets.h"
#include "dataplane/server/progress.h"
#include "dataplane/server/privileges.h"
#include "dataplane/server/say.h"
#include "dataplane/server/start/open.h"
#include "dataplane/server/start/serve.h"
#include "lib/sandbox/watchdog.h"
#include "lib/config/config.h"
#include "lib/config/last_good.h"
#include "lib/config/schema.h"
#include "lib/host/program_version.h"
#include "lib/log/log.h"

#include <systemd/sd-daemon.h>

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum exit_code {
	EXIT_CLEAN = 0,
	EXIT_FAILED = 1,
	EXIT_USAGE = 2,
	EXIT_RESTART = 75, // EX_TEMPFAIL: the supervisor has to start the dataplane again
	EXIT_CONFIG = 78,  // EX_CONFIG of sysexits.h; the unit does not restart after it
};

enum { INTERRUPTED = 1 };

enum {
	START_WAIT_MS = 30000,     // twice that is within the unit's TimeoutStartSec
	BIFURCATED_WAIT_MS = 3000, // beside a port that can open, whose calls wait too
	START_LOOK_MS = 200,
};

static void usage(FILE *out)
{
	fputs("usage: relay-dataplane -c FILE [--last-good COPY]\n"
	      "\n"
	      "  -c, --config FILE     configuration (see relay-dataplane(8))\n"
	      "      --last-good COPY  keep the settings there, and use them after a crash\n"
	      "      --in-memory       keep no call in files; always so, accepted for clarity\n"
	      "  -h, --help            this text\n"
	      "  -V, --version         version\n",
		out);
}

// Returns the configuration's path; NULL: end with *code.
static const char *parse_arguments(int argc, char **argv, struct last_good *copy, int *code)
{
	static const struct option options[] = {
		{"config", required_argument, NULL, 'c'},
		{"last-good", required_argument, NULL, 'g'},
		{"in-memory", no_argument, NULL, 'm'},
		{"help", no_argument, NULL, 'h'},
		{"version", no_argument, NULL, 'V'},
		{0},
	};
	const char *file = NULL;
	int option;
	*code = EXIT_USAGE;
	while ((option = getopt_long(argc, argv, "c:hV", options, NULL)) != -1) {
		switch (option) {
		case 'c':
			file = optarg;
			break;
		case 'g':
			copy->path = optarg;
			break;
		case 'm':
			break;
		case 'h':
			usage(stdout);
			*code = EXIT_CLEAN;
			return NULL;
		case 'V':
			puts("relay-dataplane " FULL_VERSION);
			*code = EXIT_CLEAN;
			return NULL;
		default:
			usage(stderr);
			return NULL;
		}
	}
	if (optind < argc) {
		dataplane_say(LOG_ERR, "\"%s\" is not expected here", argv[optind]);
		usage(stderr);
		return NULL;
	}
	if (!file) {
		dataplane_say(LOG_ERR, "no configuration; expected -c FILE");
		usage(stderr);
	}
	return file;
}

struct program {
	const char *file;
	struct last_good last_good;
	struct config *config;
	struct fallback fallback;
	struct eal eal;
	struct dataplane *dataplane;
	struct serve serve;
	bool ports_may_be_taken; // listen_ports.h
	char error[DATAPLANE_ERROR_SIZE];
};

static void say_what_is_served(const struct program *program)
{
	const struct config *config = program->config;
	const struct dataplane *dataplane = program->dataplane;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		if (port->away)
			continue;
		dataplane_say(LOG_INFO, "port %s: %u queue%s%s%s", port->name, port->queues,
			port->queues == 1 ? "" : "s",
			port->kernel_interface[0] ? ", kernel interface " : "",
			port->kernel_interface);
		if (port->warning[0])
			dataplane_say(LOG_WARNING, "port %s: %s", port->name, port->warning);
	}
	dataplane_say(LOG_NOTICE,
		"serving UDP port %u, relayed ports %u-%u, %u worker%s, up to %u allocations each, "
		"%s",
		config->address.port, config->address.relay_first, config->address.relay_last,
		config->dataplane.workers, config->dataplane.workers == 1 ? "" : "s",
		config->dataplane.allocations, dataplane->hugepages ? "hugepages" : "no hugepages");
}

static void warn(const struct program *program)
{
	if (program->eal.shared_cores && program->config->dataplane.idle == CONFIG_IDLE_POLL)
		dataplane_say(LOG_WARNING,
			"there are too few CPUs for the %u workers and the main thread, so polling "
			"workers share CPUs; add cores, or set [dataplane] idle = sleep",
			program->config->dataplane.workers);
	int result = privileges_lock_memory();
	if (result)
		dataplane_say(LOG_WARNING,
			"memory is not locked (%s): the kernel may swap tables out; raise "
			"RLIMIT_MEMLOCK or grant CAP_IPC_LOCK",
			strerror(-result));
	result = program->config->dataplane.real_time ? privileges_real_time() : 0;
	if (result)
		dataplane_say(LOG_NOTICE,
			"workers get no real-time priority (%s), so other programs on their cores "
			"may delay packets by some ms; set LimitRTPRIO=1 in the unit, or start the "
			"container with --ulimit rtprio=1",
			strerror(-result));
}

// Tells if the relay can start without a port whose check has failed, beside another port. A
// bifurcated port would then fall back for good, so it is first waited for.
static bool may_lack(const struct program *program, unsigned index, int result, bool waited)
{
	if (port_kind_of(&program->fallback.config.dataplane.ports[index])->on_interface)
		return port_may_come(result) || program->dataplane->resumes;
	return port_may_come(result) && waited;
}

// Returns 0, or the failure of a port that keeps the relay from starting now.
static int check_ports(struct program *program, bool waited)
{
	const struct config *config = &program->fallback.config;
	char error[PORT_ERROR_SIZE];
	int first = 0;
	bool any = false;
	fallback_choose(program->config, &program->dataplane->self_restart.note.reasons,
		&program->fallback);
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const int result = port_check(&config->dataplane.ports[i], error);
		const bool fatal = result != 0 && !may_lack(program, i, result, waited);
		any |= result == 0;
		if (fatal || (result != 0 && first == 0)) {
			snprintf(program->error, sizeof(program->error), "%s", error);
			first = result;
		}
		if (fatal)
			return result;
	}
	if (any)
		program->error[0] = '\0';
	return any ? 0 : first;
}

// Returns 0, or the failure of a listen port that keeps the relay from starting now.
static int check_listen_ports(struct program *program, bool)
{
	return listen_ports_take(program->config, program->ports_may_be_taken, program->error);
}

static bool is_taken(int result)
{
	return result == -EADDRINUSE;
}

// An interface may come late: a card that is slow, a VLAN or tunnel that another service makes. The
// server that has our UDP port may be about to stop. A person who starts the relay by hand is told
// at once. The service manager is told that we wait; it starts us again without a limit, so that
// everything else of the unit gets its turn as well. Returns as start() does.
static int wait_for(struct program *program, int (*check)(struct program *program, bool waited),
	bool (*may_pass)(int result))
{
	uint64_t end = dataplane_now_ms() + (getenv("NOTIFY_SOCKET") ? START_WAIT_MS : 0);
	char said[DATAPLANE_ERROR_SIZE] = "";
	for (;;) {
		program->error[0] = '\0';
		const uint64_t now = dataplane_now_ms();
		int result = check(program, now + START_WAIT_MS - BIFURCATED_WAIT_MS >= end);
		if (!may_pass(result) || now >= end)
			return result;
		if (strcmp(said, program->error) != 0) {
			dataplane_say(LOG_WARNING, "%s. Waiting for it", program->error);
			sd_notifyf(0, "STATUS=Waiting: %s", program->error);
		}
		memcpy(said, program->error, sizeof(said));
		if (serve_interrupted(&program->serve))
			return INTERRUPTED;
		usleep(START_LOOK_MS * 1000);
	}
}

static int take_listen_ports(struct program *program)
{
	const struct config *config = program->config;
	if (!port_kind_of(config->dataplane.ports)->by_sockets &&
		udp_holds_begin(config->address.listen_count, privileges_without_programs()) != 0)
		return -ENOMEM;
	const struct restart_outlook outlook = restart_prepare(config);
	program->ports_may_be_taken = listen_ports_may_be_taken(config, &outlook);
	progress_step("taking the listen ports");
	return wait_for(program, check_listen_ports, is_taken);
}

static int open_sink_sockets(struct program *program)
{
	const struct steer_config steer = dataplane_steering(program->dataplane);
	const int result = sink_sockets_open(&steer);
	if (result)
		snprintf(program->error, sizeof(program->error),
			"cannot open a socket on each of the relay's UDP ports: %s; %sgrant "
			"CAP_NET_ADMIN, CAP_BPF, CAP_PERFMON and CAP_SYS_ADMIN",
			strerror(-result),
			result == -EMFILE   ? "narrow [address] relay-ports, or "
			: result == -EACCES ? "grant CAP_NET_BIND_SERVICE, or "
					    : "");
	return result;
}

// 0, INTERRUPTED, or -errno with a message in program->error.
static int start(struct program *program)
{
	struct dataplane *dataplane = program->dataplane;
	const char *missing = privileges_missing(program->config);
	if (missing) {
		snprintf(program->error, sizeof(program->error),
			"no permission to bring up ports: %s is missing; run as root (in a "
			"container: "
			"with CAP_NET_ADMIN, CAP_NET_RAW, CAP_BPF, CAP_SYS_ADMIN, and "
			"CAP_IPC_LOCK; for af_packet ports, CAP_NET_RAW and CAP_CHOWN are enough), "
			"or set [dataplane] port = socket",
			missing);
		return -EPERM;
	}
	int result = socket_claim(&program->serve.api, program->config, program->error);
	if (result)
		return result;
	nic_queues_begin(program->config->node.run); // so that a start that fails restores the NICs
	dataplane->resumes = self_restart_open(&dataplane->self_restart, program->config);
	if (!dataplane->resumes && program->last_good.restored)
		dataplane_say(LOG_NOTICE, LAST_GOOD_RESTORED, program->file);
	dataplane->resumes |= program->last_good.restored;
	result = wait_for(program, check_ports, port_may_come);
	progress_begin();
	progress_step("starting DPDK");
	if (result == 0)
		result = eal_start(&program->fallback.config, &program->eal, program->error);
	if (program->eal.warning[0])
		dataplane_say(LOG_WARNING, "%s", program->eal.warning);
	if (result)
		return result;
	if (serve_interrupted(&program->serve))
		return INTERRUPTED;
	result = take_listen_ports(program);
	if (result)
		return result;
	dataplane->fallback = &program->fallback;
	result = dataplane_open(dataplane, &program->eal, program->error);
	if (result == 0)
		result = serve_exceptions(&program->serve, program->error);
	if (result == 0 && privileges_without_programs())
		result = open_sink_sockets(program);
	if (result)
		return result;
	if (serve_interrupted(&program->serve))
		return INTERRUPTED;
	progress_step("opening the slow path through the kernel");
	result = serve_host(&program->serve, program->error);
	if (result && dataplane->ports[0].kind->by_sockets)
		return result;
	if (result) {
		dataplane_say(LOG_WARNING, "%s", program->error);
		program->error[0] = '\0';
	}
	progress_step("locking memory and starting workers");
	warn(program);
	result = serve_sharing(&program->serve, program->error);
	if (result == 0)
		result = socket_listen(&program->serve.api, program->error);
	if (result)
		return result;
	progress_end();
	result = privileges_drop(program->error);
	if (result)
		return result;
	restart_begin(dataplane);
	return dataplane_launch(dataplane, program->error);
}

static void keep_settings(struct last_good *copy)
{
	last_good_commit(copy);
	if (copy->error)
		dataplane_say(LOG_WARNING, LAST_GOOD_UNWRITTEN, copy->path, strerror(-copy->error));
}

static int run(struct program *program)
{
	int result = start(program);
	progress_end();
	if (result < 0) {
		dataplane_say(
			LOG_ERR, "%s", program->error[0] ? program->error : strerror(-result));
		last_good_fail(&program->last_good, program->file);
	}
	if (result == 0) {
		keep_settings(&program->last_good);
		program->dataplane->last_good = &program->last_good;
		say_what_is_served(program);
		sd_notify(0, "READY=1\nSTATUS=Serving");
		watchdog_feed();
		if (!serve_run(&program->serve))
			result = -EIO;
	}
	// A restart keeps the settings, because the file may have got a mistake meanwhile.
	const bool restarts = program->dataplane->self_restart.is_due;
	if (result >= 0 && !restarts) {
		last_good_remove(&program->last_good);
		self_restart_forget(&program->dataplane->self_restart);
		sd_notify(0, "STOPPING=1");
		dataplane_say(LOG_NOTICE, "stopping");
	}
	dataplane_stop(program->dataplane);
	watchdog_stop();
	restart_finish(program->dataplane, program->serve.stops_for_good ? RESTART_NEVER
					   : result < 0                  ? RESTART_FAILED
									 : RESTART_PLANNED);
	if (result < 0)
		restart_report_failure(program->config);
	const int code = result < 0 ? EXIT_FAILED : restarts ? EXIT_RESTART : EXIT_CLEAN;
	if (!recovery_end(&program->dataplane->recovery)) {
		dataplane_say(
			LOG_WARNING, "the driver of a NIC does not answer; ending without it");
		eal_write_log(UINT64_MAX);
		_exit(code);
	}
	serve_close(&program->serve);
	dataplane_close(program->dataplane);
	eal_stop();
	return code;
}

int main(int argc, char **argv)
{
	int code;
	static struct program program;
	const char *file = parse_arguments(argc, argv, &program.last_good, &code);
	if (!file)
		return code;
	program_version_set(FULL_VERSION);
	program.file = file;
	program.last_good.without_turn = true;
	log_begin();
	char error[CONFIG_ERROR_SIZE] = "";
	if (sandbox_begin(error) != 0) {
		dataplane_say(LOG_ERR, "%s", error);
		return EXIT_FAILED;
	}
	int result = last_good_start(&program.last_good, file, &program.config, error);
	if (result) {
		dataplane_say(LOG_ERR, "%s", error);
		return result == -ENOMEM ? EXIT_FAILED : EXIT_CONFIG;
	}
	log_limit((int)program.config->node.log);
	dataplane_say(LOG_INFO, "version " FULL_VERSION " starts");
	// The dataplane checks the whole file, as every program does, and keeps none of its
	// secrets.
	config_forget_secrets(program.config);
	program.dataplane = calloc(1, sizeof(*program.dataplane));
	result = program.dataplane ? serve_open(&program.serve, program.dataplane) : -ENOMEM;
	if (result) {
		dataplane_say(LOG_ERR, "%s", strerror(-result));
		return EXIT_FAILED;
	}
	code = run(&program);
	free(program.dataplane);
	config_free(program.config);
	return code;
}
