// SPDX-License-Identifier: BSD-3-Clause
// Maps DPDK's ordinary memory for a NIC in one piece. Without hugepages, DPDK 24.11 asks vfio for
// one mapping for each page of 4 KiB. Linux grants 65,535, which is less than 256 MiB.
//
// port_calls.c widens the request for the first page to all of them. vfio answers the requests for
// the other pages with EEXIST, which DPDK accepts. DPDK 22.11 does the same by itself.
#pragma once

struct vfio_iommu_type1_dma_map;

// Widens a request for the first page of DPDK's ordinary memory, and leaves any other unchanged.
// Any thread.
void dma_map_widen(struct vfio_iommu_type1_dma_map *map);
