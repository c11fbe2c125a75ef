// SPDX-License-Identifier: BSD-3-Clause
// Finds the cache lines that one thread of a program writes and another one uses, locks included.
// Preload it (x86-64). SIGWINCH begins the trace, and SIGUSR2 prints the result to stderr.
//
// All writable memory is protected, except for the threads' own stacks and variables. An access
// faults, is noted, and runs for one step with its page open. An access of another thread during
// that step is missed. The clock stands in the past meanwhile, so that no periodic work is due.
#ifdef __x86_64__
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PAGE = 4096, LINE = 64, LINES = 1 << 16, THREADS = 16, RANGES = 1024 };
enum { TRAP_FLAG = 0x100, FAULT_WRITES = 2, OPEN_MAX = 8, PAST_SECONDS = 2 };

struct range {
	uintptr_t begin, end;
};

struct line {
	_Atomic uintptr_t address;
	_Atomic uint32_t users, writers; // a bit for each thread
	_Atomic uintptr_t code;          // that has written it
};

// The trace leaves this out.
static struct {
	struct line lines[LINES];
	struct range ranges[RANGES], own[THREADS];
	_Atomic unsigned range_count, threads, accesses[THREADS];
	_Atomic bool runs;
	struct timespec past;
	int maps;
} trace;

static _Thread_local struct {
	unsigned number; // from 1
	unsigned open_count;
	uintptr_t open[OPEN_MAX];
} self __attribute__((tls_model("initial-exec")));

// Each thread reads the clock before the trace, and so tells where its own memory is. glibc puts a
// thread's variables below its descriptor, and the stack of a further thread below those.
int clock_gettime(clockid_t clock, struct timespec *now)
{
	if (self.number == 0 && trace.threads < THREADS) {
		const uintptr_t stack = (uintptr_t)__builtin_frame_address(0);
		const uintptr_t descriptor = pthread_self();
		self.number = ++trace.threads;
		trace.own[self.number - 1] =
			(struct range){stack < descriptor ? stack - (1 << 20) : (uintptr_t)&self,
				descriptor + PAGE};
	}
	if (!trace.runs)
		return (int)syscall(SYS_clock_gettime, clock, now);
	*now = trace.past;
	return 0;
}

// The kernel cannot read protected memory, and GnuTLS sends from the heap.
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
	uint8_t bytes[1 << 15];
	size_t length = 0;
	if (!trace.runs)
		return syscall(SYS_sendmsg, fd, message, flags);
	for (size_t i = 0; i < message->msg_iovlen; length += message->msg_iov[i++].iov_len)
		memcpy(bytes + length, message->msg_iov[i].iov_base, message->msg_iov[i].iov_len);
	return send(fd, bytes, length, flags);
}

static bool overlaps(uintptr_t page, struct range range)
{
	return page + PAGE > range.begin && page < range.end;
}

static void add_mapping(uintptr_t begin, uintptr_t end)
{
	for (uintptr_t page = begin; page < end; page += PAGE) {
		bool is_exempt =
			overlaps(page, (struct range){(uintptr_t)&trace, (uintptr_t)(&trace + 1)});
		for (unsigned i = 0; i < trace.threads; i++)
			is_exempt |= overlaps(page, trace.own[i]);
		if (is_exempt)
			continue;
		if (trace.range_count == 0 || trace.ranges[trace.range_count - 1].end != page)
			trace.ranges[trace.range_count++ % RANGES].begin = page;
		trace.ranges[trace.range_count - 1].end = page + PAGE;
	}
}

static void protect(int protection)
{
	for (unsigned i = 0; i < trace.range_count; i++)
		mprotect((void *)trace.ranges[i].begin, trace.ranges[i].end - trace.ranges[i].begin,
			protection);
}

static void begin(int signal)
{
	static char text[1 << 18];
	size_t length = 0;
	(void)signal;
	for (ssize_t more; (more = read(trace.maps, text + length, sizeof(text) - 1 - length)) > 0;)
		length += (size_t)more;
	for (char *next = text, *row; (row = strsep(&next, "\n")) && *row;) {
		const uintptr_t from = strtoul(row, &row, 16), to = strtoul(row + 1, &row, 16);
		if (strncmp(row, " rw", 3) == 0 && !strstr(row, "[stack]"))
			add_mapping(from, to);
	}
	clock_gettime(CLOCK_MONOTONIC, &trace.past);
	trace.past.tv_sec -= PAST_SECONDS;
	trace.runs = true;
	protect(PROT_NONE);
	syscall(SYS_write, STDERR_FILENO, "trace begun\n", 12);
}

static void note(uintptr_t address, bool writes, uintptr_t code)
{
	const uint32_t bit = 1u << self.number;
	for (size_t at = address / LINE * 0x9E3779B1 % LINES;; at = (at + 1) % LINES) {
		uintptr_t found = 0;
		if (!atomic_compare_exchange_strong(&trace.lines[at].address, &found, address) &&
			found != address)
			continue;
		trace.lines[at].users |= bit;
		if (writes) {
			trace.lines[at].writers |= bit;
			trace.lines[at].code = code;
		}
		trace.accesses[self.number % THREADS]++;
		return;
	}
}

static void fault(int signal, siginfo_t *info, void *context)
{
	greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
	const uintptr_t address = (uintptr_t)info->si_addr, page = address / PAGE * PAGE;
	(void)signal;
	if (mprotect((void *)page, PAGE, PROT_READ | PROT_WRITE) != 0)
		abort();
	if (!trace.runs)
		return;
	note(address / LINE * LINE, registers[REG_ERR] & FAULT_WRITES,
		(uintptr_t)registers[REG_RIP]);
	self.open[self.open_count++ % OPEN_MAX] = page;
	registers[REG_EFL] |= TRAP_FLAG;
}

static void stepped(int signal, siginfo_t *info, void *context)
{
	(void)signal, (void)info;
	((ucontext_t *)context)->uc_mcontext.gregs[REG_EFL] &= ~TRAP_FLAG;
	while (self.open_count > 0 && trace.runs)
		mprotect((void *)self.open[--self.open_count % OPEN_MAX], PAGE, PROT_NONE);
}

static void end(int signal)
{
	(void)signal;
	trace.runs = false;
	protect(PROT_READ | PROT_WRITE);
	for (const struct line *line = trace.lines; line < trace.lines + LINES; line++) {
		Dl_info place;
		if (line->writers && __builtin_popcount(line->users) > 1 &&
			dladdr((void *)line->code, &place))
			dprintf(STDERR_FILENO, "shared line: written at %s+%#lx\n", place.dli_fname,
				line->code - (uintptr_t)place.dli_fbase);
	}
	for (unsigned i = 1; i <= trace.threads; i++)
		dprintf(STDERR_FILENO, "thread with %u accesses\n", trace.accesses[i % THREADS]);
	dprintf(STDERR_FILENO, "trace ended\n");
}

__attribute__((constructor)) static void prepare(void)
{
	struct sigaction action = {.sa_flags = SA_SIGINFO};
	trace.maps = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
	sigaddset(&action.sa_mask, SIGUSR2);
	action.sa_sigaction = fault;
	sigaction(SIGSEGV, &action, NULL);
	action.sa_sigaction = stepped;
	sigaction(SIGTRAP, &action, NULL);
	// The test sends these while the program is idle, so their handlers may call the C library.
	sigaction(SIGWINCH, &(struct sigaction){.sa_handler = begin}, NULL);
	sigaction(SIGUSR2, &(struct sigaction){.sa_handler = end}, NULL);
}
#endif
