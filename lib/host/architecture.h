// SPDX-License-Identifier: BSD-3-Clause
// Defines the memory constants that differ between x86-64 and arm64. The same arm64 binary must run
// on kernels with pages of 4, 16 and 64 KiB.
#pragma once

// Each architecture defines:
//
// - ARCHITECTURE_PAGE_MAX: the largest page size that a kernel may use, in bytes.
// - ARCHITECTURE_LINE: the cache line size by which DPDK aligns its buffers.
// - ARCHITECTURE_REORDERS: 1 if the CPU may reorder two loads from memory.
// - ARCHITECTURE_RESERVE_HUGEPAGES: a shell command that reserves %u huge pages of 2 MiB.
#ifdef __aarch64__
enum { ARCHITECTURE_PAGE_MAX = 65536, ARCHITECTURE_LINE = 128, ARCHITECTURE_REORDERS = 1 };
// The printf format of a shell command that reserves %u huge pages of 2 MiB. On arm64, the sysctl
// vm.nr_hugepages is unsuitable, because its pages can be as large as 512 MiB.
#define ARCHITECTURE_RESERVE_HUGEPAGES                                                             \
	"echo %u >/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
#else
enum { ARCHITECTURE_PAGE_MAX = 4096, ARCHITECTURE_LINE = 64, ARCHITECTURE_REORDERS = 0 };
#define ARCHITECTURE_RESERVE_HUGEPAGES "sysctl vm.nr_hugepages=%u"
#endif
