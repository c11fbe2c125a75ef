// SPDX-License-Identifier: BSD-3-Clause
// The seccomp filter. It lists what is forbidden, because the calls that DPDK, GnuTLS and glibc
// need change with their versions.
//
// Sanitizer builds have the same filter, except for what the sanitizers do themselves: they read
// /proc, trace the process from a clone with CLONE_UNTRACED, and try to start a symbolizer.
#include "lib/sandbox/private.h"

#include <seccomp.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#define REFUSE SCMP_ACT_ERRNO(EPERM)
// Killing would cut a sanitizer's report short.
#define KILL                     (SANDBOX_SANITIZED ? REFUSE : SCMP_ACT_KILL_PROCESS)
#define ADD(filter, action, ...) add(filter, action, (const int[]){__VA_ARGS__, END})

enum { END = __NR_SCMP_ERROR };

struct filter {
	scmp_filter_ctx context;
	int result; // the first error
};

static void add(struct filter *filter, uint32_t action, const int *calls)
{
	for (; filter->result == 0 && *calls != END; calls++)
		filter->result = seccomp_rule_add(filter->context, action, *calls, 0);
}

static void add_if(struct filter *filter, uint32_t action, int call, struct scmp_arg_cmp condition)
{
	if (filter->result == 0)
		filter->result =
			seccomp_rule_add_array(filter->context, action, call, 1, &condition);
}

static void set(struct filter *filter, enum scmp_filter_attr attribute, uint32_t value)
{
	if (filter->result == 0)
		filter->result = seccomp_attr_set(filter->context, attribute, value);
}

// Forbids starting, reading and signalling other processes. New threads stay allowed.
static void limit_processes(struct filter *filter)
{
	const scmp_datum_t allowed = CLONE_THREAD | (SANDBOX_SANITIZED ? CLONE_UNTRACED : 0);
	ADD(filter, KILL, SCMP_SYS(execve), SCMP_SYS(execveat), SCMP_SYS(fork), SCMP_SYS(vfork),
		SCMP_SYS(process_vm_readv), SCMP_SYS(process_vm_writev));
	if (!SANDBOX_SANITIZED)
		ADD(filter, KILL, SCMP_SYS(ptrace));
	// glibc's fork() calls clone.
	add_if(filter, KILL, SCMP_SYS(clone), SCMP_A0(SCMP_CMP_MASKED_EQ, allowed, 0));
	// A filter cannot read the flags of clone3. After ENOSYS, glibc falls back to clone.
	ADD(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3));
	ADD(filter, REFUSE, SCMP_SYS(kcmp), SCMP_SYS(kill), SCMP_SYS(tkill),
		SCMP_SYS(rt_sigqueueinfo), SCMP_SYS(rt_tgsigqueueinfo), SCMP_SYS(pidfd_send_signal),
		SCMP_SYS(pidfd_getfd));
	// abort() signals the process itself.
	add_if(filter, REFUSE, SCMP_SYS(tgkill), SCMP_A0(SCMP_CMP_NE, (scmp_datum_t)getpid()));
}

// Forbids leaving the namespaces, loading code into the kernel, and administering the machine.
static void limit_kernel(struct filter *filter, bool bpf)
{
	ADD(filter, REFUSE, SCMP_SYS(mount), SCMP_SYS(umount2), SCMP_SYS(move_mount),
		SCMP_SYS(open_tree), SCMP_SYS(fsopen), SCMP_SYS(pivot_root), SCMP_SYS(chroot),
		SCMP_SYS(unshare), SCMP_SYS(setns));
	ADD(filter, REFUSE, SCMP_SYS(init_module), SCMP_SYS(finit_module), SCMP_SYS(delete_module),
		SCMP_SYS(kexec_load), SCMP_SYS(kexec_file_load), SCMP_SYS(perf_event_open),
		SCMP_SYS(userfaultfd), SCMP_SYS(io_uring_setup));
	ADD(filter, REFUSE, SCMP_SYS(reboot), SCMP_SYS(swapon), SCMP_SYS(swapoff), SCMP_SYS(acct),
		SCMP_SYS(quotactl), SCMP_SYS(syslog), SCMP_SYS(settimeofday),
		SCMP_SYS(clock_settime), SCMP_SYS(sethostname), SCMP_SYS(keyctl), SCMP_SYS(add_key),
		SCMP_SYS(request_key));
	if (!bpf)
		ADD(filter, REFUSE, SCMP_SYS(bpf));
}

static void refuse_open_with(struct filter *filter, scmp_datum_t flag)
{
	add_if(filter, REFUSE, SCMP_SYS(open), SCMP_A1(SCMP_CMP_MASKED_EQ, flag, flag));
	add_if(filter, REFUSE, SCMP_SYS(openat), SCMP_A2(SCMP_CMP_MASKED_EQ, flag, flag));
}

static void limit_files(struct filter *filter, enum sandbox_files files)
{
	ADD(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(openat2)); // as clone3
	ADD(filter, REFUSE, SCMP_SYS(open_by_handle_at), SCMP_SYS(mknod), SCMP_SYS(mknodat),
		SCMP_SYS(symlink), SCMP_SYS(symlinkat));
	if (files == SANDBOX_FILES_CREATE)
		return;
	ADD(filter, REFUSE, SCMP_SYS(creat), SCMP_SYS(truncate), SCMP_SYS(link), SCMP_SYS(linkat),
		SCMP_SYS(rename), SCMP_SYS(renameat), SCMP_SYS(renameat2));
	if (files < SANDBOX_FILES_EXISTING)
		ADD(filter, REFUSE, SCMP_SYS(mkdir), SCMP_SYS(mkdirat), SCMP_SYS(rmdir));
	// On arm64, this is how rmdir() works.
	if (files == SANDBOX_FILES_READ)
		add_if(filter, REFUSE, SCMP_SYS(unlinkat),
			SCMP_A2(SCMP_CMP_MASKED_EQ, AT_REMOVEDIR, AT_REMOVEDIR));
	if (files == SANDBOX_FILES_NONE)
		ADD(filter, REFUSE, SCMP_SYS(unlink), SCMP_SYS(unlinkat), SCMP_SYS(chmod),
			SCMP_SYS(fchmodat));
	if (files == SANDBOX_FILES_NONE && !SANDBOX_SANITIZED) {
		ADD(filter, REFUSE, SCMP_SYS(open), SCMP_SYS(openat));
		return;
	}
	refuse_open_with(filter, O_CREAT);
	refuse_open_with(filter, O_TMPFILE);
	if (files < SANDBOX_FILES_EXISTING) {
		refuse_open_with(filter, O_WRONLY);
		refuse_open_with(filter, O_RDWR);
		refuse_open_with(filter, O_TRUNC);
	}
}

static void refuse_network(struct filter *filter)
{
	add_if(filter, REFUSE, SCMP_SYS(socket), SCMP_A0(SCMP_CMP_GT, AF_NETLINK));
	for (scmp_datum_t family = 0; family < AF_NETLINK; family++)
		if (family != AF_UNIX)
			add_if(filter, REFUSE, SCMP_SYS(socket), SCMP_A0(SCMP_CMP_EQ, family));
}

int sandbox_filter_calls(const struct sandbox *sandbox)
{
	struct filter filter = {.context = seccomp_init(SCMP_ACT_ALLOW)};
	if (!filter.context)
		return -ENOMEM;
	set(&filter, SCMP_FLTATR_CTL_NNP, 1);
	set(&filter, SCMP_FLTATR_CTL_TSYNC, 1);
	set(&filter, SCMP_FLTATR_API_SYSRAWRC, 1);
	set(&filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS);
	limit_processes(&filter);
	limit_kernel(&filter, sandbox->bpf);
	limit_files(&filter, sandbox->files);
	if (!sandbox->network)
		refuse_network(&filter);
	if (filter.result == 0)
		filter.result = seccomp_load(filter.context);
	seccomp_release(filter.context);
	return filter.result;
}
