// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/xdp_program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <linux/if_link.h>
#include <sys/mman.h>
#include <unistd.h>

// libelf reads the headers in place.
alignas(8) static const unsigned char xdp_object[] = {
#embed "../../build/obj/perf/relayload/xdp_program.bpf.o"
};

static int add_addresses(int map, const struct sockets_sources sources[static 2])
{
	uint32_t index = 0;
	for (uint32_t ipv6 = 0; ipv6 < 2; ipv6++) {
		for (unsigned i = 0; i < sources[ipv6].count; i++, index++) {
			struct xdp_maps_address key = {.ipv6 = ipv6};
			memcpy(key.bytes, sources[ipv6].addresses[i].bytes, sizeof(key.bytes));
			if (bpf_map_update_elem(map, &key, &index, BPF_ANY))
				return -errno;
		}
	}
	return 0;
}

static int load(
	struct xdp_filter *filter, const struct sockets_sources sources[static 2], unsigned queues)
{
	struct bpf_map *addresses = bpf_object__find_map_by_name(filter->object, "addresses"),
		       *ports = bpf_object__find_map_by_name(filter->object, "ports"),
		       *sockets = bpf_object__find_map_by_name(filter->object, "sockets");
	if (bpf_map__set_max_entries(addresses, filter->address_count) ||
		bpf_map__set_max_entries(ports, filter->address_count) ||
		bpf_map__set_max_entries(sockets, queues) || bpf_object__load(filter->object) ||
		add_addresses(bpf_map__fd(addresses), sources))
		return -errno;
	filter->program = bpf_program__fd(bpf_object__next_program(filter->object, NULL));
	filter->sockets = bpf_map__fd(sockets);
	filter->ports = mmap(NULL, filter->address_count * sizeof(*filter->ports),
		PROT_READ | PROT_WRITE, MAP_SHARED, bpf_map__fd(ports), 0);
	return filter->ports == MAP_FAILED ? -errno : 0;
}

int xdp_program_load(
	struct xdp_filter *filter, const struct sockets_sources sources[static 2], unsigned queues)
{
	libbpf_set_print(NULL);
	*filter = (struct xdp_filter){.link = -1,
		.address_count = sources[0].count + sources[1].count,
		.object = bpf_object__open_mem(xdp_object, sizeof(xdp_object), NULL)};
	if (filter->object == NULL)
		return -errno;
	const int error = load(filter, sources, queues);
	if (error)
		bpf_object__close(filter->object);
	return error;
}

static int attach(struct xdp_filter *filter, unsigned interface, uint32_t mode)
{
	LIBBPF_OPTS(bpf_link_create_opts, options, .flags = mode);
	filter->link = bpf_link_create(filter->program, (int)interface, BPF_XDP, &options);
	// EEXIST: the other program runs in the other mode.
	return filter->link >= 0 ? 0 : errno == EEXIST ? -EBUSY : -errno;
}

int xdp_program_attach(struct xdp_filter *filter, unsigned interface)
{
	const int error = attach(filter, interface, XDP_FLAGS_DRV_MODE);
	filter->generic = error && error != -EBUSY;
	return filter->generic ? attach(filter, interface, XDP_FLAGS_SKB_MODE) : error;
}

int xdp_program_add_socket(const struct xdp_filter *filter, uint32_t queue, int fd)
{
	return bpf_map_update_elem(filter->sockets, &queue, &fd, BPF_ANY) ? -errno : 0;
}

void xdp_program_close(struct xdp_filter *filter)
{
	if (filter->link >= 0)
		close(filter->link);
	munmap(filter->ports, filter->address_count * sizeof(*filter->ports));
	bpf_object__close(filter->object);
}
