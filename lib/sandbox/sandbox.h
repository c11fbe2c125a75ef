// SPDX-License-Identifier: BSD-3-Clause
// The sandbox that each of the relay's four daemons puts itself into. It does not depend on a
// service manager or on the environment. If sandbox_begin or sandbox_enter fails, the daemon must
// end without serving. The main thread calls these functions, and they change the whole process.
#pragma once

#include <linux/capability.h>

#include <stdbool.h>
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
	SANDBOX_FILES_READ,     // read files; remove names and set modes, as UNIX listeners need
	SANDBOX_FILES_EXISTING, // write to devices and files that exist; make folders
	SANDBOX_FILES_CREATE,   // create, rename and truncate files
};

// The rights that a daemon keeps. A zeroed struct is the tightest sandbox.
struct sandbox {
	// The Linux capabilities (SANDBOX_BIT of each) that the calling thread keeps. Threads that
	// it starts later inherit them.
	uint64_t capabilities;
	uint64_t thread_capabilities; // the capabilities that the other running threads keep
	enum sandbox_files files;
	bool network; // allows sockets other than UNIX and netlink sockets
	bool bpf;
};

// Forbids core dumps and tracing, and raises the limit of open files. Call it before any secret is
// in memory. Returns 0, or a negative errno and a message for the operator.
int sandbox_begin(char error[static SANDBOX_ERROR_SIZE]);

// Drops capabilities and filters system calls, in all threads and permanently. It is no error if
// the process lacks a capability that `sandbox` wants to keep. From now on, an attempt to start a
// process or a program kills the daemon. Interrupts the other threads with SIGURG. Returns 0, or a
// negative errno and a message for the operator.
int sandbox_enter(const struct sandbox *sandbox, char error[static SANDBOX_ERROR_SIZE]);

// Returns true if the capability (CAP_NET_ADMIN, ...) is effective in the calling thread.
bool sandbox_has_capability(unsigned capability);

// Locks the process's pages into RAM from their first use, as far as the system allows. Future
// mappings are locked only if RLIMIT_MEMLOCK can be lifted. Otherwise mmap would fail once the
// locked memory reached that limit.
void sandbox_lock_memory(void);
// Turns the locking of new mappings into RAM off or on again. Turn it off to map a file that should
// not stay in memory.
void sandbox_lock_new_memory(bool on);
