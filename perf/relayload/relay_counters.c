// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/relay_counters.h"

#include "perf/generator/fail.h"

#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OUTPUT_MAX = 1 << 22, SILENCE_MS = 30000 };

// ---- running relayctl ----

// Returns the process, or -1.
static pid_t start(const char *command, const char *verb, int output)
{
	posix_spawn_file_actions_t actions;
	char *line;
	pid_t child;
	if (asprintf(&line, "%s -j %s", command, verb) < 0)
		return -1;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	const int error = posix_spawn(
		&child, "/bin/sh", &actions, NULL, (char *[]){"sh", "-c", line, NULL}, environ);
	posix_spawn_file_actions_destroy(&actions);
	free(line);
	return error ? -1 : child;
}

// Reads until the end of the output. Returns false after a silence, a signal, or too much.
static bool read_all(int fd, char text[static OUTPUT_MAX])
{
	for (size_t length = 0; length < OUTPUT_MAX - 1;) {
		if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, SILENCE_MS) != 1)
			return false;
		const ssize_t count = read(fd, text + length, OUTPUT_MAX - 1 - length);
		if (count <= 0)
			return count == 0;
		length += (size_t)count;
	}
	return false;
}

// Puts a verb's output into `text`, which is zero. Returns NULL, or what went wrong.
static const char *run(const char *command, const char *verb, char text[static OUTPUT_MAX])
{
	int ends[2], status = -1;
	if (pipe2(ends, O_CLOEXEC))
		return "could not start";
	const pid_t child = start(command, verb, ends[1]);
	close(ends[1]);
	const bool whole = child > 0 && read_all(ends[0], text);
	close(ends[0]);
	if (child < 0)
		return "could not start";
	if (!whole)
		kill(child, SIGKILL);
	waitpid(child, &status, 0);
	return !whole ? "did not finish" : status ? "failed" : NULL;
}

const char *relay_counters_read(const char *command, struct relay_counters *out)
{
	char *workers = take(2, OUTPUT_MAX), *ports = workers + OUTPUT_MAX;
	const char *trouble = run(command, "workers", workers);
	*out = (struct relay_counters){0};
	if (!trouble)
		trouble = run(command, "ports", ports);
	if (!trouble && !relay_counters_parse(workers, ports, out))
		trouble = "printed something other than relayctl's JSON";
	free(workers);
	return trouble;
}

// ---- its output ----

static bool add_number(const json_t *object, const char *key, uint64_t *sum)
{
	const json_t *value = json_object_get(object, key);
	*sum += (uint64_t)json_integer_value(value);
	return json_is_integer(value) && json_integer_value(value) >= 0;
}

bool relay_counters_parse(const char *workers, const char *ports, struct relay_counters *out)
{
	json_t *worker_list = json_loads(workers, 0, NULL), *port_list = json_loads(ports, 0, NULL);
	const size_t count = json_array_size(worker_list);
	bool valid = count > 0 && count <= RELAY_COUNTERS_WORKERS_MAX && json_is_array(port_list);
	*out = (struct relay_counters){0};
	for (size_t i = 0; valid && i < count; i++)
		valid = add_number(json_array_get(worker_list, i), "rx_packets", &out->received[i]);
	for (size_t i = 0; valid && i < json_array_size(port_list); i++) {
		const json_t *port = json_array_get(port_list, i);
		valid = add_number(port, "rx_missed", &out->nic_drops) &&
			add_number(port, "rx_errors", &out->nic_drops) &&
			add_number(port, "tx_errors", &out->nic_drops);
	}
	out->workers = valid ? (unsigned)count : 0;
	json_decref(worker_list);
	json_decref(port_list);
	return valid;
}

void relay_counters_subtract(struct relay_counters *later, const struct relay_counters *earlier)
{
	bool valid = later->workers == earlier->workers && later->nic_drops >= earlier->nic_drops;
	later->nic_drops -= earlier->nic_drops;
	for (unsigned i = 0; valid && i < later->workers; i++) {
		valid = later->received[i] >= earlier->received[i];
		later->received[i] -= earlier->received[i];
	}
	if (!valid)
		*later = (struct relay_counters){0};
}

double relay_counters_share(const struct relay_counters *counters, unsigned worker)
{
	double all = 0;
	for (unsigned i = 0; i < counters->workers; i++)
		all += (double)counters->received[i];
	return all > 0 ? 100 * (double)counters->received[worker] / all : 0;
}
