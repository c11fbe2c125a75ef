// SPDX-License-Identifier: BSD-3-Clause
// relay-controlplane: options, configuration, sandbox, signals, and the event loop's life. Logs to
// stderr what happens to the program itself, and nothing that a client does.
#include "controlplane/admin/warnings.h"
#include "controlplane/admin/dataplane_service.h"
#include "controlplane/node.h"
#include "controlplane/routing/routing_service.h"
#include "lib/config/config.h"
#include "lib/host/program_version.h"
#include "lib/log/log.h"
#include "lib/sandbox/sandbox.h"
#include "lib/sandbox/watchdog.h"

#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>

enum {
	EXIT_USAGE = 2,
	EXIT_CONFIG = 78, // EX_CONFIG of sysexits.h; the unit does not restart after it
	// A service manager is told that we are ready without a dataplane after this long: starting
	// must not hang on it, and relayctl tells what is missing.
	READY_ANYWAY_MS = 5000,
	WARNINGS_MS = 1000,
	FACTS_MS = 5000, // between two looks at the machine, which take longer
};

static struct {
	struct node node;
	uv_loop_t loop;
	uv_signal_t terminate, interrupt, reload;
	uv_timer_t ready_anyway, warnings;
	struct warnings_log warnings_log;
	bool stopping, ready, told_waiting;
	const char *last_trouble;
	bool serving;
	char status[640]; // that the service manager knows, while serving
} program;

__attribute__((format(printf, 2, 3))) static void say(int priority, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	log_line("relay-controlplane", priority, format, arguments);
	va_end(arguments);
}

static void usage(FILE *out)
{
	fputs("usage: relay-controlplane -c FILE [--last-good COPY]\n"
	      "  -c, --config FILE     the configuration, shared with relay-dataplane\n"
	      "      --last-good COPY  keep the settings there, and use them after a crash\n"
	      "  -h, --help            this text\n"
	      "  -V, --version         print the version\n",
		out);
}

// ---- telling ----

static void tell_waiting(void)
{
	const char *trouble = dataplane_service_trouble(program.node.context.link);
	if (trouble == program.last_trouble)
		return;
	program.last_trouble = trouble;
	program.serving = false;
	say(LOG_NOTICE, "waiting for the dataplane: %s", trouble);
	sd_notifyf(0, "STATUS=waiting for the dataplane: %s", trouble);
}

static void on_news(struct node *node, enum node_news news)
{
	if (program.stopping)
		return;
	struct routes_mirror_counts counts;
	switch (news) {
	case NODE_WAITING:
		tell_waiting();
		break;
	case NODE_CONNECTED:
		program.last_trouble = NULL;
		say(LOG_INFO, "connected to relay-dataplane %s: %u workers, %u ports%s",
			node->context.hello.program_version, node->context.hello.workers,
			node->context.hello.ports,
			node->context.hello.draining ? ", draining" : "");
		break;
	case NODE_DATAPLANE_RESTARTED:
		say(LOG_WARNING,
			"the dataplane was restarted; \"relayctl status\" tells which calls go on");
		break;
	case NODE_SERVING:
		routing_service_count(node_self(node, &routing_service), &counts);
		say(LOG_INFO, "serving; mirrored %zu links, %zu routes, %zu neighbours",
			counts.links, counts.prefixes, counts.neighbours);
		sd_notifyf(0, "%sSTATUS=serving", program.ready ? "" : "READY=1\n");
		program.ready = program.serving = true;
		strcpy(program.status, "serving");
		break;
	}
}

// "label: [turn] user, [peers] deny" of the changes that need this restart.
static void list_changes(char *text, size_t size, const struct reload_report *report,
	const char *label, unsigned restart)
{
	size_t length = strlen(text);
	bool first = true;
	for (unsigned i = 0; i < report->count && length < size; i++) {
		const struct reload_change *change = &report->changes[i];
		if (change->restart != restart)
			continue;
		length += (size_t)snprintf(text + length, size - length, "%s[%s] %s",
			first ? label : ", ", config_key_section(change->key),
			config_key_name(change->key));
		first = false;
	}
}

static void on_reloaded(struct node *node, const struct reload_report *report)
{
	if (program.stopping)
		return;
	log_limit((int)node->config->node.log);
	char text[2048] = "";
	list_changes(text, sizeof(text), report, "; applied: ", 0);
	list_changes(text, sizeof(text), report,
		"; needs restart of relay-dataplane: ", CONFIG_RESTART_DATAPLANE);
	list_changes(text, sizeof(text), report,
		"; needs restart of relay-controlplane: ", CONFIG_RESTART_CONTROLPLANE);
	list_changes(text, sizeof(text), report,
		"; needs restart of relay-front: ", CONFIG_RESTART_FRONT);
	list_changes(text, sizeof(text), report, "; needs restart of both: ",
		CONFIG_RESTART_DATAPLANE | CONFIG_RESTART_CONTROLPLANE);
	if (report->error[0])
		say(LOG_ERR, "configuration not reloaded, nothing has changed: %s", report->error);
	else
		say(LOG_INFO, "configuration reloaded%s",
			report->count ? text : "; nothing changed");
	if (program.ready)
		sd_notify(0, "READY=1");
}

static void on_ready_anyway(uv_timer_t *timer)
{
	(void)timer;
	if (program.ready || program.stopping)
		return;
	tell_waiting();
	sd_notify(0, "READY=1");
	program.ready = true;
}

static void tell_warning(void *context, const struct admin_warning *warning, bool gone)
{
	(void)context;
	if (gone)
		say(LOG_NOTICE, "resolved: %s", warning->text);
	else
		say((int)warning->priority, "%s: %s",
			warning->priority <= LOG_ERR ? "error" : "warning", warning->text);
}

// "systemctl status" shows the gravest error beside the state.
static void tell_service_manager(void)
{
	const struct warnings *told = &program.warnings_log.told;
	char status[sizeof(program.status)] = "serving";
	for (unsigned i = 0; i < told->count; i++)
		if (told->list[i].priority <= LOG_ERR) {
			snprintf(status, sizeof(status), "serving, but: %s", told->list[i].text);
			break;
		}
	if (!program.serving || strcmp(status, program.status) == 0)
		return;
	memcpy(program.status, status, sizeof(status));
	sd_notifyf(0, "STATUS=%s", status);
}

static void on_warnings(uv_timer_t *timer)
{
	(void)timer;
	struct warnings now = {0};
	status_gather(&program.node.desk, FACTS_MS, &now);
	warnings_log_update(&program.warnings_log, &now, tell_warning, NULL);
	tell_service_manager();
	watchdog_feed();
}

// ---- signals ----

static void stop(void)
{
	if (program.stopping)
		return;
	program.stopping = true;
	sd_notify(0, "STOPPING=1");
	watchdog_stop();
	node_stop(&program.node);
	uv_close((uv_handle_t *)&program.terminate, NULL);
	uv_close((uv_handle_t *)&program.interrupt, NULL);
	uv_close((uv_handle_t *)&program.reload, NULL);
	uv_close((uv_handle_t *)&program.ready_anyway, NULL);
	uv_close((uv_handle_t *)&program.warnings, NULL);
}

static void on_stop_signal(uv_signal_t *handle, int number)
{
	(void)handle;
	say(LOG_INFO, "%s: stopping; live allocations go on in the dataplane", strsignal(number));
	last_good_remove(&program.node.reload.last_good);
	stop();
}

static void on_reload_signal(uv_signal_t *handle, int number)
{
	(void)handle;
	(void)number;
	if (program.stopping || !program.node.started)
		return;
	// uv_hrtime is CLOCK_MONOTONIC.
	if (program.ready)
		sd_notifyf(0, "RELOADING=1\nMONOTONIC_USEC=%llu",
			(unsigned long long)(uv_hrtime() / 1000));
	node_reload(&program.node, false, NULL, NULL);
}

static void watch_signals(void)
{
	uv_signal_init(&program.loop, &program.terminate);
	uv_signal_init(&program.loop, &program.interrupt);
	uv_signal_init(&program.loop, &program.reload);
	uv_signal_start(&program.terminate, on_stop_signal, SIGTERM);
	uv_signal_start(&program.interrupt, on_stop_signal, SIGINT);
	uv_signal_start(&program.reload, on_reload_signal, SIGHUP);
	uv_timer_init(&program.loop, &program.ready_anyway);
	uv_timer_start(&program.ready_anyway, on_ready_anyway, READY_ANYWAY_MS, 0);
	uv_timer_init(&program.loop, &program.warnings);
}

// ---- start ----

static int confine(void)
{
	// Renewed certificates may belong to any user. Container engines grant only the wider
	// capability by default. The filter still forbids opening a file for writing.
	const unsigned read_all = sandbox_has_capability(CAP_DAC_READ_SEARCH) ? CAP_DAC_READ_SEARCH
									      : CAP_DAC_OVERRIDE;
	const struct sandbox sandbox = {
		// CAP_IPC_LOCK locks the ledger where RLIMIT_MEMLOCK is low, as in a container.
		.capabilities = SANDBOX_BIT(CAP_NET_ADMIN) | SANDBOX_BIT(CAP_IPC_LOCK) |
				SANDBOX_BIT(read_all),
		.files = SANDBOX_FILES_READ,
	};
	char error[SANDBOX_ERROR_SIZE];
	const int rc = sandbox_enter(&sandbox, error);
	if (rc)
		say(LOG_ERR, "%s", error);
	return rc;
}

static int start(void)
{
	const struct config *config = program.node.config;
	// The first of both programs to start makes it; a service manager has done so before.
	if (mkdir(config->node.run, 0755) && errno != EEXIST)
		say(LOG_ERR, "cannot make %s ([node] run): %s", config->node.run, strerror(errno));
	program.node.news = on_news;
	program.node.reloaded = on_reloaded;
	const char *what = "";
	int rc = node_start(&program.node, &program.loop, &what);
	if (rc == -EADDRINUSE && !program.node.start_error[0])
		say(LOG_ERR,
			"cannot open %s in %s: another relay-controlplane is running there; stop "
			"it or "
			"set [node] run",
			what, config->node.run);
	else if (rc && program.node.start_error[0])
		say(LOG_ERR, "%s", program.node.start_error);
	else if (rc)
		say(LOG_ERR, "cannot open %s ([node] run = %s): %s%s", what, config->node.run,
			strerror(-rc),
			rc == -ENOMEM ? ""
				      : "; [node] run must be a folder where this user may write");
	return rc;
}

static int run(void)
{
	int rc = uv_loop_init(&program.loop);
	if (rc) {
		say(LOG_ERR, "cannot make an event loop: %s", uv_strerror(rc));
		return EXIT_FAILURE;
	}
	watch_signals();
	rc = start();
	if (!rc)
		rc = confine();
	struct reload *reload = &program.node.reload;
	if (rc) {
		last_good_fail(&reload->last_good, reload->file);
		stop();
	} else {
		last_good_commit(&reload->last_good);
		// A mistake in the file must stay visible after the crash.
		if (reload->last_good.restored)
			node_reload(&program.node, true, reload_note, &program.node);
		on_warnings(&program.warnings);
		uv_timer_start(&program.warnings, on_warnings, WARNINGS_MS, WARNINGS_MS);
	}
	uv_run(&program.loop, UV_RUN_DEFAULT);
	uv_loop_close(&program.loop);
	warnings_log_clear(&program.warnings_log);
	return rc ? EXIT_FAILURE : EXIT_SUCCESS;
}

static const char *parse_options(int argc, char **argv)
{
	static const struct option options[] = {{"config", required_argument, NULL, 'c'},
		{"last-good", required_argument, NULL, 'g'}, {"help", no_argument, NULL, 'h'},
		{"version", no_argument, NULL, 'V'}, {0}};
	const char *file = NULL;
	int option;
	while ((option = getopt_long(argc, argv, "c:hV", options, NULL)) != -1) {
		switch (option) {
		case 'c':
			file = optarg;
			break;
		case 'g':
			program.node.reload.last_good.path = optarg;
			break;
		case 'h':
			usage(stdout);
			exit(EXIT_SUCCESS);
		case 'V':
			puts("relay-controlplane " FULL_VERSION);
			exit(EXIT_SUCCESS);
		default:
			usage(stderr);
			exit(EXIT_USAGE);
		}
	}
	if (!file || optind != argc) {
		if (optind != argc)
			fprintf(stderr, "relay-controlplane: \"%s\" is not expected here\n",
				argv[optind]);
		else
			fputs("relay-controlplane: no configuration; expected -c FILE\n", stderr);
		usage(stderr);
		exit(EXIT_USAGE);
	}
	return file;
}

int main(int argc, char **argv)
{
	const char *file = parse_options(argc, argv);
	program_version_set(FULL_VERSION);
	log_begin();
	char error[CONFIG_ERROR_SIZE];
	if (sandbox_begin(error) != 0) {
		say(LOG_ERR, "%s", error);
		return EXIT_FAILURE;
	}
	sandbox_lock_memory();
	// The loop's pool commits tokens and nothing else; a thread is started when it is first
	// used.
	setenv("UV_THREADPOOL_SIZE", "1", 1);
	// The kernel's generator costs a system call a number; this one takes a key from it.
	randombytes_set_implementation(&randombytes_internal_implementation);
	if (sodium_init() < 0) {
		say(LOG_ERR, "libsodium cannot start");
		return EXIT_FAILURE;
	}
	const int rc =
		last_good_start(&program.node.reload.last_good, file, &program.node.config, error);
	if (rc) {
		say(LOG_ERR, "%s", error);
		return rc == -ENOMEM ? EXIT_FAILURE : EXIT_CONFIG;
	}
	// One tenant's missing file must not stop the others. It becomes a warning.
	(void)config_read_secrets(program.node.config);
	log_limit((int)program.node.config->node.log);
	say(LOG_INFO, "version " FULL_VERSION " starts");
	if (program.node.reload.last_good.restored)
		say(LOG_NOTICE, LAST_GOOD_RESTORED, file);
	program.node.reload.file = file;
	int result = run();
	node_free(&program.node);
	return result;
}
