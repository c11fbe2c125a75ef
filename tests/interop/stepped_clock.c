// SPDX-License-Identifier: BSD-3-Clause
// A clock that only the test moves (stepped_clock.py). LD_PRELOAD puts these functions in the place
// of libc's and DPDK's. The test shares the time through the file that STEPPED_CLOCK names.
//
// libfaketime cannot do this: it opens its file for each reading, which the sandboxes forbid, and
// the workers read the TSC. So in a program with DPDK, RDTSC raises a signal, whose handler answers
// in the CPU's place. That works only on x86-64.
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum { SECOND_NS = 1000000000 };

// The test writes, and the program reads.
static const struct shared {
	_Atomic uint64_t monotonic_ns;
	uint64_t wall_ahead_ns;
} * shared;

uint64_t rte_get_tsc_hz(void);

// Other libraries may ask for the time before this one's constructor has run.
static uint64_t monotonic_ns(void)
{
	if (shared == NULL) {
		const char *path = getenv("STEPPED_CLOCK");
		const int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
		shared = mmap(NULL, sizeof(*shared), PROT_READ, MAP_SHARED, file, 0);
		if (shared == MAP_FAILED)
			_exit(70);
		close(file);
	}
	return atomic_load(&shared->monotonic_ns);
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
	if (clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID)
		return (int)syscall(SYS_clock_gettime, clock, out);
	uint64_t ns = monotonic_ns();
	if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
		ns += shared->wall_ahead_ns;
	*out = (struct timespec){(time_t)(ns / SECOND_NS), (long)(ns % SECOND_NS)};
	return 0;
}

int gettimeofday(struct timeval *out, void *zone)
{
	struct timespec now;
	(void)zone;
	clock_gettime(CLOCK_REALTIME, &now);
	*out = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
	return 0;
}

time_t time(time_t *out)
{
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	if (out != NULL)
		*out = now.tv_sec;
	return now.tv_sec;
}

uint64_t rte_get_tsc_hz(void)
{
	return SECOND_NS;
}

#ifdef __x86_64__
static void answer_rdtsc(int number, siginfo_t *info, void *context)
{
	static const uint8_t rdtsc[] = {0x0F, 0x31};
	greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
	const void *instruction;
	memcpy(&instruction, &registers[REG_RIP], sizeof(instruction));
	if (info->si_code != SI_KERNEL || memcmp(instruction, rdtsc, sizeof(rdtsc)) != 0) {
		signal(number, SIG_DFL); // a real fault, which now comes again
		return;
	}
	const uint64_t now = monotonic_ns();
	registers[REG_RAX] = (greg_t)(now & UINT32_MAX);
	registers[REG_RDX] = (greg_t)(now >> 32);
	registers[REG_RIP] += (greg_t)sizeof(rdtsc);
}
#endif

__attribute__((constructor)) static void begin(void)
{
	monotonic_ns();
#ifdef __x86_64__
	const struct sigaction action = {.sa_sigaction = answer_rdtsc, .sa_flags = SA_SIGINFO};
	if (dlsym(RTLD_NEXT, "rte_get_tsc_hz") != NULL &&
		(sigaction(SIGSEGV, &action, NULL) != 0 || prctl(PR_SET_TSC, PR_TSC_SIGSEGV) != 0))
		_exit(70);
#endif
}
