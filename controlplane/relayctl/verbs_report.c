// SPDX-License-Identifier: BSD-3-Clause
// report: one text file that a person can send to somebody who helps. It holds what other verbs and
// the system's own programs print, without secrets, names and addresses (anonymise.h). A part that
// cannot be had says so, because a report is written when something does not work.
#include "controlplane/relayctl/anonymise.h"
#include "controlplane/relayctl/hardware.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"
#include "lib/config/schema.h"
#include "lib/host/clock_ms.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define SELF "/proc/self/exe"
#define UNITS                                                                                      \
	"-u", "relay-dataplane", "-u", "relay-controlplane", "-u", "relay-front", "-u",            \
		"relay-services"

enum {
	WORDS_MAX = 20,
	PART_MAX = 4 << 20, // bytes
	PATIENCE_MS = 20000,
};

static const char config_word[] = "CONFIG"; // stands for the configuration's path

static const struct part {
	const char *title;
	const char *command[WORDS_MAX];
	// Stands in for a command. It runs in a process of its own too, because a driver may hang.
	void (*print)(FILE *out);
	bool has_firmware; // a line with the word "firmware" holds a version, and no address
} parts[] = {
	{"Versions", .command = {SELF, "version"}},
	{"System", .command = {"uname", "-srvm"}},
	{"Distribution", .command = {"cat", "/etc/os-release"}},
	{"DPDK", .command = {"dpkg-query", "--show", "librte-eal*"}},
	{"Checks", .command = {SELF, "config", "check", config_word}},
	{"Configuration", .command = {SELF, "config", "show", config_word}},
	{"Status", .command = {SELF, "status"}},
	{"Counters", .command = {SELF, "stats", "-a"}},
	{"Ports", .command = {SELF, "ports"}, .has_firmware = true},
	{"Workers", .command = {SELF, "workers"}},
	{"Guard", .command = {SELF, "guard"}},
	{"Mesh", .command = {SELF, "mesh"}},
	{"Interfaces", .command = {"ip", "-s", "-d", "link"}},
	{"NICs", .print = hardware_print_nics, .has_firmware = true},
	{"RDMA devices", .print = hardware_print_rdma, .has_firmware = true},
	{"Addresses", .command = {"ip", "address"}},
	{"Routes", .command = {"ip", "route", "show", "table", "all"}},
	{"Units",
		.command = {"systemctl", "show", "-p",
			"Id,ActiveState,SubState,Result,NRestarts,MemoryCurrent", "relay-dataplane",
			"relay-controlplane", "relay-front", "relay-services"}},
	{"Journal", .command = {"journalctl", "--no-pager", "--no-hostname", "-o", "short-iso",
			    "-n", "2000", UNITS}},
};

// ---- what must not be in it ----

static void know(struct anonymiser *anonymiser, const char *text, const char *label)
{
	static const char *const everybodys[] = {
		"relay", "blindrelay", "localhost", "localhost.localdomain"};
	for (size_t i = 0; i < sizeof(everybodys) / sizeof(*everybodys); i++)
		if (strcasecmp(text, everybodys[i]) == 0)
			return;
	anonymiser_know(anonymiser, text, strlen(text), label);
}

// Takes a tenant's name, secrets and file. Its limits are of use in a report.
static void know_tenant(struct anonymiser *anonymiser, char *value)
{
	static const char ends[] = " \t\"'\r\n";
	char *rest = NULL;
	for (char *word = strtok_r(value, ends, &rest); word; word = strtok_r(NULL, ends, &rest)) {
		const char *sign = strchr(word, '=');
		if (!sign)
			know(anonymiser, word, "name");
		else if (sign[1] && strncasecmp(word, "quota=", 6) != 0 &&
			 strncasecmp(word, "bandwidth=", 10) != 0)
			know(anonymiser, sign + 1, "secret");
	}
}

static void know_host_names(struct anonymiser *anonymiser, char *value)
{
	for (const char *word; (word = strsep(&value, " \t\r\"',=/#;"));)
		if (config_is_host_name(word))
			know(anonymiser, word, "host");
}

// Takes a value without the blanks and quotes around it, and then each of its parts.
static void know_value(
	struct anonymiser *anonymiser, char *value, const char *separators, const char *label)
{
	static const char blank[] = " \t\"'";
	value += strspn(value, blank);
	size_t length = strlen(value);
	while (length > 0 && strchr(blank, value[length - 1]))
		value[--length] = 0;
	know(anonymiser, value, label);
	if (strpbrk(value, separators))
		for (char *part; (part = strsep(&value, separators));)
			know_value(anonymiser, part, "", label);
}

// A line of the file as it stands there, also one that is commented out or wrong.
static void know_line(struct anonymiser *anonymiser, char *line)
{
	static const struct {
		const char *key, *label;
	} names[] = {{"realm", "realm"}, {"name", "name"}, {"region", "name"}, {"operator", "name"},
		{"relay", "name"}, {"peer", "name"}, {"seed", "name"}, {"certificate", "file"},
		{"secret-file", "file"}, {"user-file", "file"}};
	char *value = strchr(line, '=');
	if (!value)
		return;
	*value++ = 0;
	line += strspn(line, " \t#;");
	const struct config_key *row = config_key_named(line, strlen(line));
	if (!row) // a remark may follow the key, as in "# secret (old) = ..."
		row = config_key_named(line, strcspn(line, " \t"));
	if (!row)
		return;
	if (strcmp(row->name, "tenant") == 0)
		know_tenant(anonymiser, value);
	else if (row->secret)
		know_value(anonymiser, value, strcmp(row->name, "user") == 0 ? ":" : "", "secret");
	else if (strcmp(row->name, "listen") == 0 || strcmp(row->name, "external") == 0)
		know_host_names(anonymiser, value);
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (strcmp(row->name, names[i].key) == 0)
			know_value(anonymiser, value, " \t", names[i].label);
}

static void know_file(struct anonymiser *anonymiser, const char *path)
{
	char error[CONFIG_ERROR_SIZE], *text, *rest = NULL;
	if (config_read_file(path, &text, error) != 0)
		return;
	const size_t length = strlen(text);
	for (char *line = strtok_r(text, "\r\n", &rest); line; line = strtok_r(NULL, "\r\n", &rest))
		know_line(anonymiser, line);
	sodium_memzero(text, length);
	free(text);
}

static void know_host(struct anonymiser *anonymiser)
{
	char host[256] = "";
	gethostname(host, sizeof(host) - 1);
	know(anonymiser, host, "host");
	host[strcspn(host, ".")] = 0;
	know(anonymiser, host, "host");
}

// ---- its parts ----

static pid_t start(const struct part *part, const struct relayctl_options *options,
	const char *config, int out)
{
	const char *words[WORDS_MAX + 3] = {0};
	unsigned count = 0;
	for (const char *const *word = part->command; *word; word++) {
		words[count++] = *word == config_word ? config : *word;
		if (word == part->command && strcmp(*word, SELF) == 0 && options->socket) {
			words[count++] = "-s";
			words[count++] = options->socket;
		}
	}
	pid_t child = fork();
	if (child != 0)
		return child;
	int nothing = open("/dev/null", O_RDONLY);
	dup2(nothing, STDIN_FILENO);
	dup2(out, STDOUT_FILENO);
	dup2(out, STDERR_FILENO);
	if (part->print) {
		setvbuf(stdout, nullptr, _IOLBF, 0);
		part->print(stdout);
		fflush(stdout);
		_exit(EXIT_SUCCESS);
	}
	if (count > 0)
		execvp(words[0], (char *const *)(uintptr_t)words);
	dprintf(STDERR_FILENO, "%s: %s\n", words[0], strerror(errno));
	_exit(EXIT_FAILURE);
}

// Until the end, the limit or PATIENCE_MS.
static size_t read_part(int from, char *text)
{
	const uint64_t end = clock_ms(CLOCK_MONOTONIC) + PATIENCE_MS;
	size_t length = 0;
	while (length < PART_MAX && clock_ms(CLOCK_MONOTONIC) < end) {
		struct pollfd wait = {.fd = from, .events = POLLIN};
		if (poll(&wait, 1, (int)(end - clock_ms(CLOCK_MONOTONIC))) <= 0)
			break;
		ssize_t n = read(from, text + length, PART_MAX - length);
		if (n <= 0)
			break;
		length += (size_t)n;
	}
	return length;
}

static void write_lines(struct anonymiser *anonymiser, const char *text, size_t length, FILE *out)
{
	static const char label[] = "  firmware  ";
	for (size_t at = 0, size; at < length; at += size) {
		const char *end = memchr(text + at, '\n', length - at);
		size = end ? (size_t)(end - text) + 1 - at : length - at;
		if (memmem(text + at, size, label, strlen(label)))
			anonymiser_write_version(anonymiser, text + at, size, out);
		else
			anonymiser_write(anonymiser, text + at, size, out);
	}
}

static void add_part(const struct part *part, const struct relayctl_options *options,
	const char *config, struct anonymiser *anonymiser, char *text, FILE *out)
{
	int ends[2];
	fprintf(out, "\n==== %s ====\n\n", part->title);
	if (pipe2(ends, O_CLOEXEC) != 0) {
		fprintf(out, "%s\n", strerror(errno));
		return;
	}
	pid_t child = start(part, options, config, ends[1]);
	close(ends[1]);
	size_t length = child > 0 ? read_part(ends[0], text) : 0;
	close(ends[0]);
	if (child > 0) {
		kill(child, SIGKILL); // if it has not ended by itself
		waitpid(child, NULL, 0);
	}
	if (part->has_firmware)
		write_lines(anonymiser, text, length, out);
	else
		anonymiser_write(anonymiser, text, length, out);
	sodium_memzero(text, length);
}

// ---- the file ----

static FILE *open_report(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0) {
		relayctl_complain(
			"report: cannot create %s: %s; name another file", path, strerror(errno));
		return NULL;
	}
	return fdopen(fd, "w");
}

int relayctl_report(const struct relayctl_options *options)
{
	const char *config = options->file ? options->file : RELAYCTL_CONFIG_FILE;
	char name[64], stamp[32];
	const time_t now = time(NULL);
	struct tm utc;
	strftime(stamp, sizeof(stamp), "%Y%m%d-%H%M%S", gmtime_r(&now, &utc));
	snprintf(name, sizeof(name), "blindrelay-report-%s.txt", stamp);
	const char *path = options->operand ? options->operand : name;
	char *text = malloc(PART_MAX);
	FILE *out = text ? open_report(path) : NULL;
	if (!out) {
		free(text);
		return RELAYCTL_FAILED;
	}
	struct anonymiser *anonymiser = anonymiser_new();
	know_file(anonymiser, config);
	know_host(anonymiser);
	fprintf(out, "Blindrelay report of %s UTC. Secrets, names and addresses are replaced.\n",
		stamp);
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
		add_part(&parts[i], options, config, anonymiser, text, out);
	anonymiser_free(anonymiser);
	free(text);
	const bool whole = !ferror(out);
	if (fclose(out) != 0 || !whole)
		return relayctl_complain("report: cannot write %s: %s", path, strerror(errno));
	if (options->json)
		return relayctl_json_answer(json_pack("{s:s}", "file", path));
	printf("%s is written. Review it before you send it.\n", path);
	return RELAYCTL_OK;
}
