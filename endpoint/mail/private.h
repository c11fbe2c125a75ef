// SPDX-License-Identifier: BSD-3-Clause
// A visit of a relay is a list of works. The first that has something to do makes the next request,
// and gets its answer.
#pragma once

#include "endpoint/mail/mail.h"

#include "endpoint/mail/chunks.h"
#include "lib/crypto/blake3.h"

enum {
	MAIL_ASK_FOR_CREDIT = 100, // a work's answer to mail.c: nothing can be done without
	MAIL_BODY_MAX = SERVICES_CHUNK_MAX,
	MAIL_HASHED = 1 << 20, // bytes of a file that are read and hashed at a time
	MAIL_RECEIPTS = 128,   // in one letter of 4,032 bytes
};

// BLAKE3 of a file that grows, or that is read again from its beginning.
struct mail_hash {
	struct blake3 state;
	uint64_t done;
};

struct mail {
	struct mail_calls calls;
	uint8_t namespace_id[MAIL_KEY_SIZE], identity_seed[MAIL_KEY_SIZE];
	struct mail_person self;
	struct blinding_secret delivery;

	// ---- of the visit ----
	const struct mail_work *const *works, *current;
	bool begun;
	uint8_t relay_key[MAIL_KEY_SIZE];
	struct endpoint_contact to;
	struct mail_person person; // the same one
	bool has_credit;
	uint8_t cookie[SERVICES_COOKIE_SIZE], credit[SERVICES_CREDIT_SIZE];
	uint8_t admission, difficulty, offers;
	uint32_t epoch_seconds, epochs;
	int64_t ahead;       // the relay's clock before ours
	uint32_t now;        // by the relay's clock
	unsigned unanswered; // 401 in a row
	enum mail_trouble trouble;
	uint32_t busy;

	uint8_t solution[SERVICES_SOLUTION_SIZE];
	bool solving;

	// ---- what is posted ----
	uint8_t kind; // 0: nothing, or it is sealed
	const char *text;
	char name[SERVICES_FILE_NAME_MAX + 1];
	uint64_t size;
	uint8_t file[MAIL_KEY_SIZE]; // as struct mail_upload has it
	uint8_t id[MAIL_ID_SIZE];    // of its letter
	uint32_t posted;
	bool taking;                   // the last request was for the contact's keys
	uint32_t used_item;            // the last one-time item that a letter was sealed with
	uint8_t leaving[MAIL_ID_SIZE]; // else the letter in it

	// ---- prekeys ----
	bool asks_left;
	bool checks_prekeys; // this visit has yet to ask whether the relay holds them
	uint32_t month;      // that the last request was about

	// ---- queues ----
	bool pulled, looks_back;
	uint32_t from, to_epoch, last; // the range that is asked for, and the last epoch
	unsigned unreadable;

	// ---- a file, up or down ----
	struct mail_hash hash;
	uint64_t progress;
	bool upload_begun; // by this struct, not by an earlier run
	bool chunk_announced;
	uint32_t chunk_stored;
	bool open; // a file comes
	uint8_t open_id[MAIL_ID_SIZE];
	uint64_t have;
	uint32_t deleted;
	bool has_skipped;
	uint8_t skipped[MAIL_ID_SIZE]; // this file and those before it wait for the next visit

	uint8_t *part; // CHUNK_PART or MAIL_HASHED bytes
	uint8_t *body; // MAIL_BODY_MAX
};

struct mail_work {
	// MAIL_NOTHING, MAIL_ASK, MAIL_AGAIN, MAIL_FAILED, MAIL_ASK_FOR_CREDIT.
	int (*next)(struct mail *m, struct mail_state *state, struct mail_request *request);
	// status is 0 or 200 to 299, or 404 or 409; for the download of a chunk also 416.
	void (*answer)(struct mail *m, struct mail_state *state, unsigned status,
		const uint8_t *body, size_t size, bool whole);
};
extern const struct mail_work mail_work_prekeys, mail_work_pull, mail_work_fetch, mail_work_upload,
	mail_work_letters;

int mail_fail(struct mail *m, enum mail_trouble trouble);
void mail_random(struct mail *m, void *out, size_t size);
// The request with the body that stands in m->body.
int mail_ask(struct mail_request *request, const char *method, const char *path, struct mail *m,
	size_t size);
uint32_t mail_epoch(const struct mail *m);
bool mail_same_person(const struct mail_person *a, const struct mail_person *b);
// Goes on hashing up to `size`, by `read`. MAIL_NOTHING: it is done; MAIL_AGAIN; MAIL_FAILED: it
// cannot be read.
int mail_hash_up(struct mail *m, uint64_t size,
	bool (*read)(void *context, uint64_t offset, uint8_t *out, size_t size));
void mail_hash_begin(struct mail_hash *hash);

// A letter has come (mail_open.c). false: it could not be shown, and is to come again.
bool mail_open_letter(
	struct mail *m, struct mail_state *state, const struct services_pulled_letter *letter);
void mail_owe(struct mail *m, struct mail_state *state, const struct mail_person *to,
	const uint8_t id[static MAIL_ID_SIZE]);
