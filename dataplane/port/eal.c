// SPDX-License-Identifier: BSD-3-Clause
// DPDK's environment; see eal.h.

#include "dataplane/port/eal.h"

#include "dataplane/port/hugepages.h"
#include "dataplane/port/kind.h"
#include "lib/host/clock_ms.h"
#include "lib/log/driver_log.h"
#include "lib/log/log.h"

#include <rte_cpuflags.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_lcore.h>
#include <rte_log.h>

#include <linux/mempolicy.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include <ctype.h>
#include <errno.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	ARGUMENTS_MAX = 64,
	ARGUMENT_SIZE = 64 + 2 * RTE_MAX_NUMA_NODES,
	LCORES_TEXT = 64 * 12 + 16,
};

// DPDK writes its log to `words`, from any thread. The stream's lock guards `waiting`. A worker may
// need that lock, so no thread does I/O while it holds it, unless the process is ending.
static FILE *_Atomic words;
static struct driver_log waiting;
static _Atomic bool initialising;
// The end of what this thread has logged, at any level.
static thread_local char recent[EAL_ERROR_SIZE];
static thread_local size_t recent_length;

static void remember(const char *text, size_t length)
{
	const size_t taken = MIN(length, sizeof(recent));
	const size_t kept = MIN(recent_length, sizeof(recent) - taken);
	memmove(recent, recent + recent_length - kept, kept);
	memcpy(recent + kept, text + length - taken, taken);
	recent_length = kept + taken;
}

static ssize_t take_words(void *, const char *text, size_t length)
{
	const int level = rte_log_cur_msg_loglevel();
	const bool is_worker = rte_lcore_id() != 0 && rte_lcore_id() != LCORE_ID_ANY;
	const bool of_eal = rte_log_cur_msg_logtype() == RTE_LOGTYPE_EAL;
	// rte_panic and rte_exit log this way, and then end the process.
	const bool is_last = of_eal && level <= (int)RTE_LOG_CRIT;
	if (!is_worker)
		remember(text, length);
	// EAL warns of each kind of hugepage and each kernel module that it looks for in vain.
	if (level > (int)RTE_LOG_WARNING || (of_eal && initialising && !is_last))
		return (ssize_t)length;
	driver_log_add(&waiting, text, length, level == RTE_LOG_WARNING ? LOG_WARNING : LOG_ERR,
		is_worker, clock_ms(CLOCK_MONOTONIC));
	if (is_last)
		eal_write_log(UINT64_MAX);
	return (ssize_t)length;
}

static void words_open(void)
{
	static char buffer[BUFSIZ];
	words = fopencookie(nullptr, "w", (cookie_io_functions_t){.write = take_words});
	if (!words)
		return;
	// Line buffering makes each thread pass on its own lines, before it unlocks the stream.
	setvbuf(words, buffer, _IOLBF, sizeof(buffer));
	rte_openlog_stream(words);
}

void eal_read_log_tail(char *out, size_t size)
{
	size_t length = 0;
	for (size_t i = recent_length - MIN(recent_length, size - 1); i < recent_length; i++) {
		const char c = recent[i] == '\n' ? ';' : recent[i];
		if (isprint((unsigned char)c))
			out[length++] = c;
	}
	while (length && (out[length - 1] == ';' || out[length - 1] == ' '))
		length--;
	out[length] = '\0';
	recent_length = 0;
	if (!words)
		return;
	flockfile(words);
	driver_log_withdraw(&waiting, out);
	funlockfile(words);
}

void eal_clear_log(void)
{
	recent_length = 0;
}

void eal_write_log(uint64_t now_ms)
{
	struct driver_log_line line;
	// The bound keeps a talkative driver and a slow journal from holding the caller here.
	for (unsigned i = 0; words && i <= 2 * DRIVER_LOG_SLOTS; i++) {
		flockfile(words);
		const bool due = driver_log_next(&waiting, now_ms, &line);
		funlockfile(words);
		if (!due)
			return;
		log_say("relay-dataplane", line.priority, "DPDK: %s", line.text);
	}
}

// The CPUs this process may use, in order. Returns how many were written to cpus.
static unsigned allowed_cpus(unsigned *cpus, unsigned max)
{
	cpu_set_t set;
	unsigned count = 0;
	if (sched_getaffinity(0, sizeof(set), &set) != 0)
		return 0;
	for (unsigned cpu = 0; cpu < CPU_SETSIZE && count < max; cpu++)
		if (CPU_ISSET(cpu, &set))
			cpus[count++] = cpu;
	return count;
}

// Main on the first CPU, workers on the following, and again from the first where there are fewer
// CPUs than lcores: main, which sleeps most of the time, is the best neighbour for a worker.
static int choose_cores(
	const struct config *config, struct eal *eal, char error[static EAL_ERROR_SIZE])
{
	unsigned allowed[CPU_SETSIZE], cores[CONFIG_CORES_MAX];
	unsigned allowed_count = allowed_cpus(allowed, CPU_SETSIZE);
	unsigned count = config->dataplane.core_count;
	if (count == 0) {
		count = allowed_count < CONFIG_CORES_MAX ? allowed_count : CONFIG_CORES_MAX;
		memcpy(cores, allowed, count * sizeof(*cores));
	} else {
		memcpy(cores, config->dataplane.cores, count * sizeof(*cores));
		for (unsigned i = 0; i < count; i++) {
			unsigned j = 0;
			while (j < allowed_count && allowed[j] != cores[i])
				j++;
			if (j == allowed_count) {
				snprintf(error, EAL_ERROR_SIZE,
					"core %u of \"cores\" is not available to this process; "
					"see the list in /proc/self/status, Cpus_allowed_list",
					cores[i]);
				return -EINVAL;
			}
		}
	}
	if (count == 0) {
		snprintf(error, EAL_ERROR_SIZE, "no CPU is available to this process");
		return -EINVAL;
	}
	unsigned workers = config->dataplane.workers;
	eal->main_core = cores[0];
	for (unsigned i = 0; i < workers; i++) {
		eal->worker_cores[i] = cores[(i + 1) % count];
		eal->worker_lcores[i] = i + 1;
	}
	eal->shared_cores = workers + 1 > count;
	return 0;
}

struct arguments {
	int count;
	char text[ARGUMENTS_MAX][ARGUMENT_SIZE];
	char lcores[LCORES_TEXT];
	char *argv[ARGUMENTS_MAX + 1];
};

static char *argument(struct arguments *arguments, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static char *argument(struct arguments *arguments, const char *format, ...)
{
	char *text = arguments->text[arguments->count];
	va_list list;
	va_start(list, format);
	vsnprintf(text, ARGUMENT_SIZE, format, list);
	va_end(list);
	arguments->argv[arguments->count++] = text;
	return text;
}

static void arguments_lcores(struct arguments *arguments, const struct eal *eal, unsigned workers)
{
	int length = snprintf(arguments->lcores, LCORES_TEXT, "--lcores=0@%u", eal->main_core);
	for (unsigned i = 0; i < workers; i++)
		length += snprintf(arguments->lcores + length, LCORES_TEXT - (size_t)length,
			",%u@%u", eal->worker_lcores[i], eal->worker_cores[i]);
	arguments->argv[arguments->count++] = arguments->lcores;
}

static void arguments_memory(struct arguments *arguments, int node, unsigned mib)
{
	char before[2 * RTE_MAX_NUMA_NODES] = ""; // "0," for each lower node
	for (int i = 0; i < 2 * node; i++)
		before[i] = i % 2 ? ',' : '0';
	argument(arguments, "%s%s%u", node < 0 ? "-m" : "--socket-mem=", before, mib);
}

static void arguments_build(
	struct arguments *arguments, const struct config *config, const struct eal *eal)
{
	argument(arguments, "relay-dataplane");
	arguments_lcores(arguments, eal, config->dataplane.workers);
	argument(arguments, "--main-lcore=0");
	argument(arguments, "--no-telemetry");
	arguments_memory(arguments, eal->node, config->dataplane.memory);
	// Both keep everything in anonymous memory; EAL does not take --in-memory and --no-huge
	// together.
	if (eal->hugepages) {
		argument(arguments, "--in-memory");
	} else {
		argument(arguments, "--no-huge");
		argument(arguments, "--no-shconf");
	}
	bool pci = false;
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const struct config_port *port = &config->dataplane.ports[i];
		if (!port_kind_of(port)->on_bus)
			continue;
		pci = true;
		const char *more = port_kind_of(port)->bus_arguments(port);
		argument(arguments, "-a%.32s%s%s", port->target, more[0] ? "," : "", more);
	}
	// Virtual addresses keep the packet pool in one piece, which AF_XDP needs of its memory. A
	// NIC behind UIO needs physical ones, so with one of those DPDK chooses.
	if (!pci) {
		argument(arguments, "--no-pci");
		argument(arguments, "--iova-mode=va");
	}
	arguments->argv[arguments->count] = NULL;
}

// An explicit policy exempts the process from NUMA balancing, which would move the workers' buffers
// to the main thread's node while that thread registers them. A policy of numactl stays.
static void keep_pages_in_place(void)
{
	int policy;
	if (syscall(SYS_get_mempolicy, &policy, NULL, 0, NULL, 0) == 0 && policy == MPOL_DEFAULT)
		syscall(SYS_set_mempolicy, MPOL_LOCAL, NULL, 0);
}

int eal_start(const struct config *config, struct eal *eal, char error[static EAL_ERROR_SIZE])
{
	memset(eal, 0, sizeof(*eal));
#ifdef __AES__
	if (rte_cpu_get_flag_enabled(RTE_CPUFLAG_AES) != 1) {
		snprintf(error, EAL_ERROR_SIZE,
			"this CPU lacks the AES instructions that the relay needs for its hash "
			"tables; expected an x86-64 CPU with AES-NI");
		return -ENOTSUP;
	}
#endif
	int result = choose_cores(config, eal, error);
	if (result == 0)
		result = hugepages_choose(config, eal, error);
	if (result)
		return result;

	// EAL keeps pointers into its arguments, so they live as long as the process.
	static struct arguments storage;
	struct arguments *arguments = &storage;
	arguments_build(arguments, config, eal);
	keep_pages_in_place();
	words_open();
	if (!words)
		return -ENOMEM;
	initialising = true;
	result = rte_eal_init(arguments->count, arguments->argv);
	initialising = false;
	if (result < 0) {
		char why[512];
		eal_read_log_tail(why, sizeof(why));
		snprintf(error, EAL_ERROR_SIZE,
			"DPDK did not start with %u MiB of %s: %s; lower [dataplane] memory, or "
			"free memory. DPDK's last messages: %s",
			config->dataplane.memory, eal->hugepages ? "hugepages" : "ordinary memory",
			rte_strerror(rte_errno), why);
		return rte_errno > 0 ? -rte_errno : -EIO;
	}
	eal_clear_log();
	return 0;
}

void eal_stop(void)
{
	// rte_eal_cleanup would unmap memory under DPDK's interrupt thread, which may be looking at
	// its list of sources there at that moment. All devices are closed by now, nothing of ours
	// is in a file, and what memory holds ends with the process. For the same reason, the
	// log's stream stays open.
	eal_write_log(UINT64_MAX);
}
