// SPDX-License-Identifier: BSD-3-Clause
// Letters on the loop of a run: reaches one relay after the other, asks what endpoint/mail/mail.h
// wants to know, and keeps its state on disk. What comes is shown as if it came by a call.
#pragma once

#include "endpoint/mail/mail.h"
#include "endpoint/mail/mail_wake.h"
#include "endpoint/account/identity.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/client/store/sent_file.h"

struct mailing;
struct name_job;

// How a round has ended.
struct mailing_result {
	int code; // BR_OK, _UNREACHABLE, _PEER, _FAILED
	enum mail_trouble trouble;
	uint32_t kept_until; // s since 1970; 0: nothing was left
	unsigned shown;      // texts and files that have come
	bool failed;         // something has come that could not be kept or shown
	bool has_files;      // it has left files for mailing_download
	bool served;         // a fetch or mailing_publish at one of our relays has succeeded
	bool reached;        // a relay that keeps letters has answered
	bool has_outage;     // a relay's service for letters is down, hangs or takes no connection
	bool is_removed;     // the first device has removed this one, as a notice has said
	bool is_displaced;   // another device has taken this one's place as the first
	bool unsure;         // the relay may have the letter, and the next round leaves it again
	uint8_t id[MAIL_ID_SIZE]; // of the message that was left
	struct reason why;        // of a failure that no notice has reported
	bool wakes;               // a relay has done what mailing_subscribe or mailing_ring asks
};

// identity: its place and relays are copied; secrets are read again when they are needed. NULL:
// said why.
struct mailing *mailing_open(struct operation *op, const struct identity *identity,
	void (*done)(void *context, const struct mailing_result *result), void *context);
// Nothing is told any more; freed by the loop. NULL is fine.
void mailing_close(struct mailing *mailing);

// One round at a time; `done` is called at its end, never from inside.
// Our own relays, then those of contacts who get something. patience_ms: how long a relay is tried
// that is silent from the beginning; one that has answered is tried for a minute at least, and in
// the middle of a file for ten.
void mailing_fetch(struct mailing *mailing, unsigned patience_ms);
// Fetches only files, and sends no receipt. Only such rounds may follow. file: the id of one, which
// it borrows; NULL: all that the settings allow. streams: as BR_STREAM.
void mailing_download(
	struct mailing *mailing, const uint8_t *file, bool streams, unsigned patience_ms);
// Asks for the next piece of a stream.
void mailing_continue(struct mailing *mailing);
// Lets the first relay of the next fetch wait so long for a letter.
void mailing_wait(struct mailing *mailing, uint8_t seconds);
// Leaves a text, or a file that is open (and stays so), for a contact at its first relay that takes
// it. contact stays where it is. kind: as for mail_post_data.
void mailing_leave_text(struct mailing *mailing, const uint8_t id[static MAIL_ID_SIZE],
	const struct endpoint_contact *contact, uint8_t kind, const char *text, size_t size,
	unsigned patience_ms);
void mailing_leave_file(struct mailing *mailing, const uint8_t id[static MAIL_ID_SIZE],
	const struct endpoint_contact *contact, const char *name, struct sent_file *file,
	uint64_t size, unsigned patience_ms);
// Does a job at the relay of a name. The job stays where it is, and gets the outcome.
void mailing_name(struct mailing *mailing, struct name_job *job, unsigned patience_ms);
// Goes to our own relays for waking alone. No other round may follow this one or the next.
void mailing_subscribe(struct mailing *mailing, enum mail_waking_goal goal, unsigned patience_ms);
// Goes to our own relays for prekeys and the list of devices alone.
void mailing_publish(struct mailing *mailing, unsigned patience_ms);
// Works as mailing_fetch, but leaves our letters at the relay. No other round may follow. senior:
// NULL, or the signing seed that takes the account and its names back from another device. Borrows
// it.
void mailing_announce(struct mailing *mailing, const uint8_t *senior, unsigned patience_ms);
// Reads the letters about rooms at our relays, and changes nothing there. No other round may
// follow.
void mailing_peek(struct mailing *mailing, unsigned patience_ms);
// Asks a contact's relays to wake it for a call.
void mailing_ring(struct mailing *mailing, const struct endpoint_contact *contact,
	enum privacy privacy, unsigned limit_ms);
// Returns what has become of the message so far. Only mailing_close may follow.
struct mailing_result mailing_interrupt(struct mailing *mailing);
bool mailing_busy(const struct mailing *mailing);
// Whether the relay is too busy now, and is asked again later.
bool mailing_is_put_off(const struct mailing *mailing);
// Whether the relay has stopped answering in the middle of a file, and is tried on.
bool mailing_is_silent(const struct mailing *mailing);
// Bytes of the file that is on its way.
uint64_t mailing_progress(const struct mailing *mailing);
