// SPDX-License-Identifier: BSD-3-Clause
// relay-front: TURN and the native protocol over TCP and TLS. It runs under a user of its own,
// reads no file outside /sys, and has its settings from relay-controlplane. README.md draws the way
// of a datagram.
#include "front/private.h"

#include "front/metrics.h"
#include "front/numa.h"
#include "front/uring.h"
#include "lib/host/program_version.h"
#include "lib/log/log.h"
#include "lib/sandbox/sandbox.h"
#include "lib/sandbox/watchdog.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <systemd/sd-daemon.h>

#include <errno.h>
#include <getopt.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { EXIT_USAGE = 2 };

static const struct sandbox sandbox = {
	.capabilities = SANDBOX_BIT(CAP_NET_BIND_SERVICE),
	.files = SANDBOX_FILES_NONE,
	.network = true,
};

static struct front front = {
	.run = "/run/blindrelay",
	.control.fd = -1,
	.dataplane.fd = -1,
	.links.wake = -1,
	.services = -1,
	.handover.fd = -1,
	.handover.caller = -1,
};

void front_say(int priority, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	log_line("relay-front", priority, format, arguments);
	va_end(arguments);
}

static void usage(FILE *out)
{
	fputs("usage: relay-front [-r FOLDER] [--replace]\n"
	      "  -r, --run FOLDER   [node] run of the configuration; default /run/blindrelay\n"
	      "  -R, --replace      take over from the running relay-front, which keeps its "
	      "connections\n"
	      "  -h, --help         this text\n"
	      "  -V, --version      print the version\n",
		out);
}

// Returns whether it is to replace another one.
static bool parse_options(int argc, char **argv)
{
	static const struct option options[] = {{"run", required_argument, NULL, 'r'},
		{"replace", no_argument, NULL, 'R'}, {"help", no_argument, NULL, 'h'},
		{"version", no_argument, NULL, 'V'}, {0}};
	int option;
	bool replace = false;
	while ((option = getopt_long(argc, argv, "r:RhV", options, NULL)) != -1) {
		switch (option) {
		case 'r':
			front.run = optarg;
			break;
		case 'R':
			replace = true;
			break;
		case 'h':
			usage(stdout);
			exit(EXIT_SUCCESS);
		case 'V':
			puts("relay-front " FULL_VERSION);
			exit(EXIT_SUCCESS);
		default:
			usage(stderr);
			exit(EXIT_USAGE);
		}
	}
	if (optind == argc)
		return replace;
	fprintf(stderr, "relay-front: \"%s\" is not expected here\n", argv[optind]);
	usage(stderr);
	exit(EXIT_USAGE);
}

static int open_signals(void)
{
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGUSR1);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
}

// Handshakes take long. On a core that it shares, the front lets the relay's other threads finish
// before it goes on, and then finds more to do at once.
static void give_way(void)
{
	const struct sched_param none = {0};
	if (sched_getscheduler(0) == SCHED_OTHER)
		sched_setscheduler(0, SCHED_BATCH, &none);
}

static void open_uring(void)
{
	const int result = uring_prepare();
	if (result < 0)
		front_say(LOG_INFO,
			"io_uring is not available (%s), so calls take a little more CPU time",
			strerror(-result));
	front.uring = uring_enable(uring_take());
}

static int begin(void)
{
	front.now_ms = front_clock();
	give_way();
	numa_begin();
	open_uring();
	for (unsigned i = 0; i < sizeof(front.listeners) / sizeof(*front.listeners); i++)
		front.listeners[i].fd = -1;
	front.epoll = epoll_create1(EPOLL_CLOEXEC);
	front.signals = open_signals();
	if (front.epoll < 0 || front.signals < 0)
		return -errno;
	int result = clients_open(&front, NULL);
	front.metrics = metrics_open(front.run);
	if (result == 0 && !front.metrics)
		result = -ENOMEM;
	if (result == 0)
		result = front_watch(
			&front, metrics_descriptor(front.metrics), TAG_METRICS, EPOLLIN, true);
	return result ? result : front_watch(&front, front.signals, TAG_SIGNALS, EPOLLIN, true);
}

// Warns if no control plane runs here, because all settings come from it.
static void look_for_control_plane(const char *run)
{
	char path[256];
	snprintf(path, sizeof(path), "%s/control.sock", run);
	if (access(path, F_OK) != 0)
		front_say(LOG_WARNING,
			"waiting for relay-controlplane: %s: %s; start it, and check that --run "
			"names the same folder as [node] run",
			path, strerror(errno));
}

int main(int argc, char **argv)
{
	const bool replace = parse_options(argc, argv);
	program_version_set(FULL_VERSION);
	log_begin();
	int result = replace ? handover_fork(&front) : 0;
	if (result < 0) {
		front_say(LOG_ERR, "cannot start another process: %s", strerror(-result));
		return EXIT_FAILURE;
	}
	char error[SANDBOX_ERROR_SIZE];
	if (sandbox_begin(error) != 0) {
		front_say(LOG_ERR, "%s", error);
		return EXIT_FAILURE;
	}
	sandbox_lock_memory();
	if (sodium_init() < 0) {
		front_say(LOG_ERR, "libsodium cannot start");
		return EXIT_FAILURE;
	}
	look_for_control_plane(front.run);
	result = begin();
	if (result < 0) {
		front_say(LOG_ERR, "cannot start: %s", strerror(-result));
		return EXIT_FAILURE;
	}
	if (sandbox_enter(&sandbox, error) != 0) {
		front_say(LOG_ERR, "%s", error);
		return EXIT_FAILURE;
	}
	front_say(
		LOG_INFO, "version " FULL_VERSION " starts; settings come from relay-controlplane");
	if (!replace)
		sd_notify(0, "READY=1");
	front_serve(&front);
	watchdog_stop();
	// One that was replaced does not speak for the service any more.
	if (front.handover.state == HANDOVER_NONE)
		sd_notify(0, "STOPPING=1");
	front_say(LOG_INFO, "stopping");
	metrics_close(front.metrics);
	threads_end(&front);
	clients_end_all(&front);
	clients_bury(&front);
	return front.failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
