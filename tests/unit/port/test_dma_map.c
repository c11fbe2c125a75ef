// SPDX-License-Identifier: BSD-3-Clause
// DPDK 24.11 maps ordinary memory page by page (vfio_type1_dma_map). A model of vfio answers it: it
// refuses an overlap with EEXIST, and then a mapping above its limit with ENOSPC (vfio_dma_do_map).
// wrap: syscall
#include "dataplane/port/kinds/port_calls.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <rte_memory.h>

#include <linux/vfio.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { CONTAINER = 1000, ENTRY_LIMIT = 16 };

static struct vfio_iommu_type1_dma_map entries[ENTRY_LIMIT];
static unsigned entry_count;

static long add_entry(const struct vfio_iommu_type1_dma_map *map)
{
	errno = entry_count == ENTRY_LIMIT ? ENOSPC : 0;
	for (unsigned i = 0; i < entry_count; i++)
		if (map->iova < entries[i].iova + entries[i].size &&
			entries[i].iova < map->iova + map->size)
			errno = EEXIST;
	if (errno)
		return -1;
	entries[entry_count++] = *map;
	return 0;
}

long __real_syscall(long number, ...);
long __wrap_syscall(long number, long fd, long request, void *argument, long d, long e, long f);
long __wrap_syscall(long number, long fd, long request, void *argument, long d, long e, long f)
{
	if (number == SYS_ioctl && (int)fd == CONTAINER)
		return add_entry(argument);
	return __real_syscall(number, fd, request, argument, d, e, f);
}

static int map(uint64_t address, uint64_t size)
{
	struct vfio_iommu_type1_dma_map request = {
		.argsz = sizeof(request), .vaddr = address, .iova = address, .size = size};
	return ioctl(CONTAINER, VFIO_IOMMU_MAP_DMA, &request) == 0 || errno == EEXIST ? 0 : -1;
}

static int map_page(const struct rte_memseg_list *list, const struct rte_memseg *page, void *bytes)
{
	(void)list;
	*(uint64_t *)bytes += page->len;
	return map(page->addr_64, page->len);
}

static void test_all_pages_take_one_entry(void **state)
{
	(void)state;
	uint64_t bytes = 0;
	entry_count = 0;
	assert_int_equal(rte_memseg_walk(map_page, &bytes), 0);
	assert_int_equal(entry_count, 1);
	assert_int_equal(entries[0].size, bytes);
}

static void test_other_memory_is_mapped_as_asked(void **state)
{
	(void)state;
	static _Alignas(4096) uint8_t page[4096];
	entry_count = 0;
	assert_int_equal(map((uintptr_t)page, sizeof(page)), 0);
	assert_int_equal(entries[0].size, sizeof(page));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_pages_take_one_entry),
		cmocka_unit_test(test_other_memory_is_mapped_as_asked),
	};
	port_calls_combine(false); // links the dataplane's ioctl
	dpdk_env_start();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
