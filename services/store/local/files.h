// SPDX-License-Identifier: BSD-3-Clause
// The folder `blobs`: which chunks there are, and jobs on them. What is locked may be used by any
// thread, because threads of the HTTP server open, read and write chunks themselves. All else
// belongs to the event loop's thread.
//
//     blobs/unfinished/EPOCH.MARK.SIZE    until all of its data is there
//     blobs/EPOCH/MARK.SIZE
//
// The names tell the space that chunks take, so a start needs to open none of them.
#pragma once

#include "services/store/chain.h"
#include "services/store/local/chunk.h"
#include "services/store/store.h"

#include <pthread.h>
#include <uv.h>

enum { FILES_NAME_SIZE = 64, FILES_JOBS = 2 };

struct local_file;
struct local_store;

struct files_epoch {
	uint32_t epoch;
	uint8_t secret[32], mark[16];
	uint32_t chunks[SERVICES_CHUNK_SIZES]; // with unfinished ones
};

enum { FILES_WRITER_CHAINS = 4096 };

struct files {
	int folder;      // -1: not open
	uint8_t run[16]; // chunk_resume_writing
	pthread_mutex_t lock;
	struct files_epoch *epochs; // locked
	unsigned epoch_count;       // locked
	// Its holder waits for a writer, and that writer may need `lock`.
	pthread_mutex_t writers_lock;
	struct local_file *writers[FILES_WRITER_CHAINS]; // writers_lock
	struct pool_job *waiting, *last; // each may hold a thread for long, so few run
	unsigned running;
	bool cleans;
	uint64_t cleaned_ms;
	uint32_t cleaned_epoch; // where the chain began then
};

// What is known of a chunk before it is opened.
struct files_place {
	uint32_t epoch;
	uint8_t secret[32];                                  // of the epoch
	uint8_t id[CHUNK_MARK_SIZE], asker[CHUNK_MARK_SIZE]; // marks; of the secret that is shown
	uint8_t mark[16];                                    // the key of marks
	uint8_t size;                                        // number for services_chunk_size
};

// A piece of work on a thread of the pool.
struct pool_job {
	uv_work_t work;
	struct pool_job *next;
	struct local_store *store;
	void (*run)(struct pool_job *job);
	void (*ran)(struct pool_job *job); // on the loop; frees it
	int result;
};

[[nodiscard]] int files_open(struct local_store *store);
// The last epoch of which there is a chunk; 0: there is none.
uint32_t files_newest(const struct files *files);
void files_close(struct local_store *store);
// Expired epochs, and chunks without data for an hour.
void files_tick(struct local_store *store);

void files_start(struct local_store *store, struct pool_job *job);
// -ENOENT: nothing is there from that epoch.
int files_look_up(struct files *files, uint32_t epoch, const uint8_t *id, const uint8_t *secret,
	struct files_place *out);
// Makes sure that files_look_up finds the epoch. On the loop.
int files_add_epoch(struct local_store *store, uint32_t epoch);
void files_name(const struct files_place *place, bool finished, char out[static FILES_NAME_SIZE]);
// Opens it, and sets the size of the place.
int files_find(struct files *files, struct files_place *place, bool finished, struct chunk *out);
void files_count(struct files *files, const struct files_place *place, int difference);
// Whether a chunk of `size` bytes more may be kept.
bool files_has_room(struct local_store *store, uint32_t size);
void files_add_counts(struct files *files, struct store_counts *counts);
// The file is there after a power cut.
[[nodiscard]] int files_sync_folder(
	const struct files *files, const struct files_place *place, bool finished);
