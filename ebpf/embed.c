// SPDX-License-Identifier: BSD-3-Clause
// Carries the BPF objects inside the binary, so that program and loader cannot be of two versions,
// and gives the XDP one a path, because DPDK's driver takes nothing else.

#include "ebpf/embed.h"
#include "ebpf/keep.h"
#include "ebpf/load.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

// libelf reads the headers of these objects in place, so they are aligned.
alignas(8) const unsigned char steer_xdp_object[] = {
#embed "../build/obj/ebpf/steer.bpf.o"
};
const size_t steer_xdp_object_length = sizeof(steer_xdp_object);
alignas(8) const unsigned char steer_cache_object[] = {
#embed "../build/obj/ebpf/cache.bpf.o"
};
const size_t steer_cache_object_length = sizeof(steer_cache_object);
alignas(8) const unsigned char steer_pass_object[] = {
#embed "../build/obj/ebpf/pass.bpf.o"
};
const size_t steer_pass_object_length = sizeof(steer_pass_object);
alignas(8) const unsigned char steer_tc_object[] = {
#embed "../build/obj/ebpf/steer_tc.bpf.o"
};
const size_t steer_tc_object_length = sizeof(steer_tc_object);
alignas(8) const unsigned char steer_lookup_object[] = {
#embed "../build/obj/ebpf/door.bpf.o"
};
const size_t steer_lookup_object_length = sizeof(steer_lookup_object);

static int write_all(int fd, const unsigned char *bytes, size_t length)
{
	while (length > 0) {
		ssize_t n = write(fd, bytes, length);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		bytes += n;
		length -= (size_t)n;
	}
	return 0;
}

static int file_of(const unsigned char *object, size_t length, char path[static STEER_PATH_SIZE])
{
	int fd = memfd_create("steer.bpf.o", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	if (fd < 0)
		return -errno;
	int error = write_all(fd, object, length);
	if (!error && fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK) < 0)
		error = -errno;
	if (error) {
		close(fd);
		return error;
	}
	snprintf(path, STEER_PATH_SIZE, "/proc/self/fd/%d", fd);
	return fd;
}

int steer_program_file(char path[static STEER_PATH_SIZE])
{
	return file_of(steer_xdp_object, steer_xdp_object_length, path);
}

int steer_pass_file(char path[static STEER_PATH_SIZE])
{
	return file_of(steer_pass_object, steer_pass_object_length, path);
}
