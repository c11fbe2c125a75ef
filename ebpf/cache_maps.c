// SPDX-License-Identifier: BSD-3-Clause
// See cache_maps.h.

#include "ebpf/cache_maps.h"

#include "ebpf/embed.h"
#include "ebpf/program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { SECOND = 1000000000, TABLE_SIZE = CACHE_SETS * sizeof(struct cache_set) };

// Reads what a time namespace adds to the monotonic clock. BPF programs see the clock without it.
static int64_t read_clock_offset(void)
{
	static const char clock[] = "monotonic ";
	char line[96], *rest;
	int64_t offset = 0;
	FILE *file = fopen("/proc/self/timens_offsets", "re");

	if (file == NULL)
		return 0;
	while (fgets(line, sizeof(line), file) != NULL)
		if (strncmp(line, clock, strlen(clock)) == 0) {
			offset = strtoll(line + strlen(clock), &rest, 10) * SECOND;
			offset += strtoll(rest, NULL, 10);
		}
	fclose(file);
	return offset;
}

int steer_cache_open(struct steer_cache *cache)
{
	LIBBPF_OPTS(bpf_map_create_opts, opts, .map_flags = BPF_F_MMAPABLE);
	const int map = bpf_map_create(BPF_MAP_TYPE_ARRAY, CACHE_SETS_MAP, sizeof(uint32_t),
		sizeof(struct cache_set), CACHE_SETS, &opts);

	if (map < 0)
		return map;
	void *memory = mmap(NULL, TABLE_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, map, 0);
	if (memory == MAP_FAILED) {
		const int error = -errno;
		close(map);
		return error;
	}
	*cache = (struct steer_cache){memory, map, read_clock_offset()};
	return 0;
}

void steer_cache_close(struct steer_cache *cache)
{
	if (cache->sets == NULL)
		return;
	explicit_bzero(cache->sets, TABLE_SIZE);
	munmap(cache->sets, TABLE_SIZE);
	close(cache->map);
	cache->sets = NULL;
}

uint64_t steer_cache_now(const struct steer_cache *cache)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return (uint64_t)(now.tv_sec * SECOND + now.tv_nsec - cache->clock_offset);
}

// Gives the object the table, and the maps of the port's program. Only the tallies are its own.
static int share_maps(struct bpf_object *object, const struct steer_cache *cache, int steering_fd)
{
	struct bpf_map *map;

	bpf_object__for_each_map(map, object)
	{
		const char *name = bpf_map__name(map);
		if (bpf_map__is_internal(map) || strcmp(name, CACHE_TALLIES_MAP) == 0)
			continue;
		const bool table = strcmp(name, CACHE_SETS_MAP) == 0;
		const int fd = table ? cache->map : steer_map_find(steering_fd, name);
		const int error = fd < 0 ? fd : bpf_map__reuse_fd(map, fd);
		if (!table && fd >= 0)
			close(fd);
		if (error)
			return error;
	}
	return 0;
}

static int keep_descriptors(
	const struct bpf_object *object, int slots, struct steer_cache_program *out)
{
	const int program =
		bpf_program__fd(bpf_object__find_program_by_name(object, CACHE_PROGRAM));

	*out = (struct steer_cache_program){
		.loaded = true,
		.program = fcntl(program, F_DUPFD_CLOEXEC, 0),
		.slots = fcntl(slots, F_DUPFD_CLOEXEC, 0),
		.tallies = steer_map_find(program, CACHE_TALLIES_MAP),
	};
	if (out->program < 0 || out->slots < 0)
		return -EMFILE;
	return out->tallies < 0 ? out->tallies : 0;
}

int steer_cache_load(const struct steer_cache *cache, const struct steer_kept *kept,
	struct steer_cache_program *out)
{
	const struct steer_prints prints = steer_prints_silence();
	struct bpf_object *object =
		bpf_object__open_mem(steer_cache_object, steer_cache_object_length, NULL);
	int error = object == NULL ? -errno : share_maps(object, cache, kept->program);

	out->loaded = false;
	if (!error)
		error = bpf_object__load(object);
	if (!error)
		error = keep_descriptors(object, kept->slots, out);
	if (error)
		steer_cache_unload(out);
	bpf_object__close(object);
	steer_prints_restore(prints);
	return error;
}

void steer_cache_unload(struct steer_cache_program *program)
{
	if (!program->loaded)
		return;
	steer_cache_switch(program, false);
	const int descriptors[] = {program->program, program->slots, program->tallies};
	for (size_t i = 0; i < sizeof(descriptors) / sizeof(*descriptors); i++)
		if (descriptors[i] >= 0)
			close(descriptors[i]);
	program->loaded = false;
}

int steer_cache_switch(const struct steer_cache_program *program, bool on)
{
	const uint32_t key = STEER_SLOT_CACHE;

	if (on)
		return bpf_map_update_elem(program->slots, &key, &program->program, BPF_ANY);
	const int error = bpf_map_delete_elem(program->slots, &key);
	return error == -ENOENT ? 0 : error;
}

int steer_cache_tally(
	const struct steer_cache_program *program, uint32_t key, struct cache_tally *sum)
{
	// Kept: a reading that fails for want of memory would make counters run backwards.
	static struct cache_tally *tallies;
	const int cpus = libbpf_num_possible_cpus();

	if (cpus < 0)
		return cpus;
	if (tallies == NULL)
		tallies = calloc((size_t)cpus, sizeof(*tallies));
	if (tallies == NULL)
		return -ENOMEM;
	const int error = bpf_map_lookup_elem(program->tallies, &key, tallies);
	for (int cpu = 0; !error && cpu < cpus; cpu++) {
		sum->packets += tallies[cpu].packets;
		sum->bytes += tallies[cpu].bytes;
	}
	return error;
}

bool steer_runs_in_driver(int ifindex)
{
	LIBBPF_OPTS(bpf_xdp_query_opts, opts);

	return bpf_xdp_query(ifindex, 0, &opts) == 0 && opts.drv_prog_id != 0;
}
