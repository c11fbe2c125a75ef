// SPDX-License-Identifier: BSD-3-Clause
// The sandbox that each of the relay's four daemons puts itself into. It does not depend on a
// service manager or on the environment. If sandbox_begin or sandbox_enter fails, the daemon must
// end without serving. The main thread calls these functions, and they change the whole process.
#pragma once

#include <linux/capability.h>

#include <stdint.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANDBOX_SANITIZED 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANDBOX_SANITIZED 1
#endif
#endif
#ifndef SANDBOX_SANITIZED
#define SANDBOX_SANITIZED 0
#endif

#define SANDBOX_BIT(capability) (UINT64_C(1) << (capability))

enum { SANDBOX_ERROR_SIZE = 192 };

// The file access that a daemon keeps. Each level includes the levels before it. Open descriptors
// stay usable at every level.
enum sandbox_files {
	SANDBOX_FILES_NONE,
	// Read files. Also unlink and chmod, which a server needs for its UNIX socket's file.
	SANDBOX_FILES_READ,
	SANDBOX_FILES_EXISTING, // write to devices and files that exist; make folders
	SANDBOX_FILES_CREATE,   // create, rename and truncate files
};

// The rights that a daemon keeps. A zeroed struct is the tightest sandbox.
struct sandbox {
	// A bit mask of the Linux capabilities that the calling thread keeps, such as
	// SANDBOX_BIT(CAP_NET_ADMIN). Threads that it starts later inherit them.
	uint64_t capabilities;
	// A bit mask of the capabilities that the process's other threads keep. It does not apply
	// to the thread that calls sandbox_enter.
	uint64_t thread_capabilities;
	enum sandbox_files files;
	bool network; // allows sockets other than UNIX and netlink sockets
	bool bpf;
};

// Forbids core dumps and tracing, and raises the limit of open files. Call it before any secret is
// in memory. Returns 0, or a negative errno and a message for the operator.
[[nodiscard]] int sandbox_begin(char error[static SANDBOX_ERROR_SIZE]);

// Drops capabilities and filters system calls, in all threads and permanently. It is no error if
// the process lacks a capability that `sandbox` wants to keep. From now on, an attempt to start a
// process or a program kills the daemon. Interrupts the other threads with SIGURG. Returns 0, or a
// negative errno and a message for the operator.
[[nodiscard]] int sandbox_enter(
	const struct sandbox *sandbox, char error[static SANDBOX_ERROR_SIZE]);

// Returns true if the capability (CAP_NET_ADMIN, ...) is effective in the calling thread.
bool sandbox_has_capability(unsigned capability);

// Keeps the process's memory out of swap, as far as the system allows (mlockall with MCL_ONFAULT).
// It tries to remove the limit RLIMIT_MEMLOCK first. If that fails, it locks only the existing
// mappings, because locking future ones would make mmap fail at the limit.
void sandbox_lock_memory(void);
// Turns the locking of new mappings into RAM off or on again. Turn it off to map a file that should
// not stay in memory.
void sandbox_lock_new_memory(bool on);
