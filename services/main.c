// SPDX-License-Identifier: BSD-3-Clause
// relay-services: keeps letters for people who are away. It runs under a user of its own, and has
// its settings from relay-controlplane. With other settings than before it closes everything and
// begins anew. README.md draws the way of a letter.
#include "services/control_link.h"
#include "services/resolver.h"
#include "services/server.h"
#include "services/site_sync.h"
#include "services/wake/wake.h"
#include "lib/host/program_version.h"
#include "lib/log/log.h"
#include "lib/sandbox/sandbox.h"
#include "lib/sandbox/watchdog.h"

#include <gnutls/gnutls.h>
#include <sodium.h>
#include <systemd/sd-daemon.h>
#include <uv.h>

#include <dlfcn.h>
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	EXIT_USAGE = 2,
	TICK_MS = 1000,
	PATIENCE_TICKS = 3, // for the process before this one to end
};

// The store needs files, and HTTPS may have a listener of its own. The unit limits the folders.
static const struct sandbox sandbox = {.files = SANDBOX_FILES_CREATE, .network = true};

static struct program {
	const char *run;
	uv_loop_t loop;
	uv_timer_t tick;
	uv_signal_t signals[2];
	struct tls_key tls, next_tls;
	struct server server;
	struct services_settings next_settings; // threads read those of the server until it closes
	bool has_settings, changed, serves, renews, stops;
	unsigned refusals; // ticks without settings
	char trouble[STORE_ERROR_SIZE];
} program;

__attribute__((format(printf, 2, 3))) static void say(int priority, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	log_line("relay-services", priority, format, arguments);
	va_end(arguments);
}

static void usage(FILE *out)
{
	fputs("usage: relay-services [-r FOLDER]\n"
	      "  -r, --run FOLDER   [node] run of the configuration; default /run/blindrelay\n"
	      "  -h, --help         this text\n"
	      "  -V, --version      print the version\n",
		out);
}

static const char *parse_options(int argc, char **argv)
{
	static const struct option options[] = {{"run", required_argument, NULL, 'r'},
		{"help", no_argument, NULL, 'h'}, {"version", no_argument, NULL, 'V'}, {0}};
	const char *run = "/run/blindrelay";
	int option;
	while ((option = getopt_long(argc, argv, "r:hV", options, NULL)) != -1) {
		switch (option) {
		case 'r':
			run = optarg;
			break;
		case 'h':
			usage(stdout);
			exit(EXIT_SUCCESS);
		case 'V':
			puts("relay-services " FULL_VERSION);
			exit(EXIT_SUCCESS);
		default:
			usage(stderr);
			exit(EXIT_USAGE);
		}
	}
	if (optind == argc)
		return run;
	fprintf(stderr, "relay-services: \"%s\" is not expected here\n", argv[optind]);
	usage(stderr);
	exit(EXIT_USAGE);
}

// ---- alerts ----

static int (*library_handshake)(gnutls_session_t session); // set before the first thread starts

// Adds the alert of RFC 8446 6.2 to a failed handshake. libmicrohttpd sends none, and shuts the
// socket down before any callback learns of the error. So this program interposes the function.
int gnutls_handshake(gnutls_session_t session)
{
	const int result = library_handshake(session);
	if (result < 0 && gnutls_error_is_fatal(result) && result != GNUTLS_E_FATAL_ALERT_RECEIVED)
		gnutls_alert_send_appropriate(session, result);
	return result;
}

// ---- what the loop calls ----

static void on_settings(void *context, const struct services_settings *settings)
{
	(void)context;
	if (settings)
		program.next_settings = *settings;
	else if (program.has_settings)
		say(LOG_INFO, "not serving: [services] is switched off, or the relay has no key");
	program.has_settings = settings != NULL;
	program.changed = true;
	uv_stop(&program.loop);
}

// The operator may have fixed a fault at a push provider, which changes no setting.
static void on_same_settings(void *context)
{
	(void)context;
	if (program.serves)
		wake_resume(&program.server);
}

static void on_connection(void *context, int fd, const struct net_address *client, bool is_tunnel)
{
	(void)context;
	if (program.serves)
		http_add(program.server.http, fd, client, is_tunnel);
	else
		close(fd);
}

static void on_forward(
	void *context, const struct forward_sender *from, const uint8_t *message, size_t size)
{
	struct trunk_forward forward;
	(void)context;
	if (!program.serves || trunk_forward_parse(message, size, &forward) != 0)
		return;
	if (forward.kind == FORWARD_REQUEST || forward.kind == FORWARD_END)
		target_take_forward(&program.server, from, &forward);
	else
		forward_take_piece(&program.server, from, &forward);
}

static void on_middles(void *context, const struct control_middles *middles)
{
	(void)context;
	if (program.serves)
		middles_answer(&program.server, middles);
}

static void on_token_change(void *context, const struct control_token_change *change)
{
	(void)context;
	site_sync_change(&program.server, program.serves, change);
}

static void on_token_keys(void *context, const struct control_token_keys *keys)
{
	(void)context;
	site_sync_swap(&program.server, program.serves, keys);
}

static void on_signal(uv_signal_t *handle, int number)
{
	(void)handle, (void)number;
	program.stops = true;
	uv_stop(&program.loop);
}

// Clients refuse a key whose time is over.
static void look_at_key(void)
{
	const uint32_t now = server_time();
	if (!control_link_is_up(program.server.control) || !tls_key_is_old(&program.tls, now) ||
		tls_key_make(&program.next_tls, now) != 0)
		return;
	program.renews = true;
	uv_stop(&program.loop);
}

static void on_tick(uv_timer_t *timer)
{
	struct services_report report = {.type = CONTROL_REPORT,
		.version = CONTROL_VERSION,
		.commit = program_version_commit()};
	(void)timer;
	watchdog_feed();
	resolver_connect(program.run);
	if (program.serves) {
		server_tick(&program.server);
		server_report(&program.server, &report);
		look_at_key();
	} else if (program.has_settings) {
		memcpy(report.trouble, program.trouble, sizeof(report.trouble) - 1);
		program.changed = true; // tries again
		uv_stop(&program.loop);
	}
	if (program.has_settings)
		control_link_send_report(program.server.control, &report);
	else if (control_link_is_refused(program.server.control) &&
		 ++program.refusals == PATIENCE_TICKS)
		say(LOG_WARNING,
			"relay-controlplane refuses this process: another relay-services runs, or "
			"this process does not run as the user relay-services; trying again");
}

// ---- serving ----

static void serve(void)
{
	char trouble[STORE_ERROR_SIZE];
	program.changed = false;
	program.server.settings = program.next_settings;
	program.server.names.settings = *control_link_names(program.server.control);
	watchdog_pause(); // a large store may take minutes to recover
	program.serves = server_open(&program.server, trouble) == 0;
	watchdog_feed();
	if (program.serves) {
		say(LOG_INFO, "serving");
		program.trouble[0] = '\0';
	} else if (strcmp(trouble, program.trouble) != 0) {
		say(LOG_ERR, "%s", trouble);
		memcpy(program.trouble, trouble, sizeof(trouble));
	}
}

// Settings with the relay's signature over the new key come next.
static void use_next_key(void)
{
	program.tls = program.next_tls;
	sodium_memzero(&program.next_tls, sizeof(program.next_tls));
	program.has_settings = program.changed = program.renews = false;
	control_link_reconnect(program.server.control);
}

static void run(void)
{
	while (!program.stops) {
		uv_run(&program.loop, UV_RUN_DEFAULT);
		if (program.serves && (program.changed || program.renews || program.stops)) {
			program.serves = false;
			server_close(&program.server, program.stops);
		}
		if (program.renews)
			use_next_key();
		if (program.changed && program.has_settings && !program.stops)
			serve();
	}
}

static int begin(const char *path)
{
	static const int numbers[] = {SIGTERM, SIGINT};
	const struct control_output output = {.settings = on_settings,
		.same_settings = on_same_settings,
		.connection = on_connection,
		.forward = on_forward,
		.middles = on_middles,
		.token_change = on_token_change,
		.token_keys = on_token_keys};
	library_handshake = (int (*)(gnutls_session_t))dlsym(RTLD_NEXT, "gnutls_handshake");
	int result = library_handshake ? uv_loop_init(&program.loop) : -ELIBACC;
	if (result == 0)
		result = tls_key_make(&program.tls, server_time());
	if (result != 0)
		return result;
	program.run = path;
	program.server.loop = &program.loop;
	program.server.tls = &program.tls;
	for (unsigned i = 0; i < 2; i++) {
		uv_signal_init(&program.loop, &program.signals[i]);
		uv_signal_start(&program.signals[i], on_signal, numbers[i]);
	}
	uv_timer_init(&program.loop, &program.tick);
	uv_timer_start(&program.tick, on_tick, TICK_MS, TICK_MS);
	return control_link_open(
		&program.loop, path, &program.tls, &output, &program.server.control);
}

static void end(void)
{
	control_link_close(program.server.control);
	uv_close((uv_handle_t *)&program.tick, NULL);
	uv_close((uv_handle_t *)&program.signals[0], NULL);
	uv_close((uv_handle_t *)&program.signals[1], NULL);
	uv_run(&program.loop, UV_RUN_DEFAULT);
	uv_loop_close(&program.loop);
	sodium_memzero(&program, sizeof(program));
}

// Warns if no control plane runs here, because all settings come from it.
static void look_for_control_plane(const char *run)
{
	char path[256];
	snprintf(path, sizeof(path), "%s/control.sock", run);
	if (access(path, F_OK) != 0)
		say(LOG_WARNING,
			"waiting for relay-controlplane: %s: %s; start it, and check that --run "
			"names the same folder as [node] run",
			path, strerror(errno));
}

int main(int argc, char **argv)
{
	const char *path = parse_options(argc, argv);
	program_version_set(FULL_VERSION);
	log_begin();
	char error[SANDBOX_ERROR_SIZE];
	if (sandbox_begin(error) != 0) {
		say(LOG_ERR, "%s", error);
		return EXIT_FAILURE;
	}
	if (sodium_init() < 0) {
		say(LOG_ERR, "libsodium cannot start");
		return EXIT_FAILURE;
	}
	look_for_control_plane(path);
	int result = begin(path);
	if (result < 0) {
		say(LOG_ERR, "cannot start: %s", strerror(-result));
		return EXIT_FAILURE;
	}
	if (sandbox_enter(&sandbox, error) != 0) {
		say(LOG_ERR, "%s", error);
		return EXIT_FAILURE;
	}
	say(LOG_INFO, "version " FULL_VERSION " starts; settings come from relay-controlplane");
	sd_notify(0, "READY=1");
	run();
	sd_notify(0, "STOPPING=1");
	say(LOG_INFO, "stopping");
	end();
	return EXIT_SUCCESS;
}
