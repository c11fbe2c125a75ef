// SPDX-License-Identifier: BSD-3-Clause
// See dma_map.h.
#include "dataplane/port/dma_map.h"

#include <rte_eal.h>
#include <rte_memory.h>

#include <linux/vfio.h>

#include <string.h>

void dma_map_widen(struct vfio_iommu_type1_dma_map *map)
{
	// VFIO_DEVICE_PCI_HOT_RESET has the same number, and a shorter argument.
	if (map->argsz != sizeof(*map))
		return;
	// Hugepages are few, and DPDK may free them one by one.
	if (rte_eal_has_hugepages() || map->iova != map->vaddr)
		return;
	const void *address;
	memcpy(&address, &map->vaddr, sizeof(address));
	const struct rte_memseg_list *list = rte_mem_virt2memseg_list(address);
	if (list && !list->external && address == list->base_va && map->size == list->page_sz)
		map->size = list->memseg_arr.count * list->page_sz;
}
