// SPDX-License-Identifier: BSD-3-Clause
// Sends files and text messages inside a call, at the link's full speed. They take a direct path if
// the call has one, and the relay otherwise. Each travels as a QUIC stream (endpoint/quic). The
// rules of phone.h for threads and callbacks apply.
//
//     the sender, after phone_take            the receiver, after phone_take
//     phone_connect, or a call                PHONE_CONNECT: phone_answer or phone_hangup
//     PHONE_ANSWERED: phone_stream_offer      PHONE_STREAM_OFFERED: phone_stream_have,
//                                             phone_stream_answer
//     PHONE_STREAM_ROOM: phone_stream_next,   PHONE_STREAM_DATA: keep it
//                        phone_stream_write   PHONE_STREAM_WHOLE: phone_stream_keep
//     PHONE_STREAM_ENDED                      PHONE_STREAM_ENDED
//
// If a call ends during a transfer, call again and repeat the offer. The transfer then resumes.
#pragma once

#include "endpoint/phone/phone.h"

#ifdef __cplusplus
extern "C" {
#endif

enum phone_thing_kind { PHONE_LINE = 't', PHONE_FILE = 'f' };

// Describes a file or a text message that is offered.
struct phone_thing {
	enum phone_thing_kind kind;
	uint64_t size;
	uint8_t id[16]; // must be the same when the offer is repeated, so that the transfer resumes
	char name[256]; // UTF-8, terminated; untrusted, so sanitize it before use
};

enum phone_stream_answer {
	PHONE_STREAM_GO_ON,
	PHONE_STREAM_DECLINED,
	PHONE_STREAM_TOO_LARGE,
	PHONE_STREAM_NO_ROOM, // the receiver's disk is too full
};

enum phone_stream_result {
	PHONE_STREAM_KEPT = 1,
	PHONE_STREAM_DAMAGED, // the received bytes differ from those that were sent
	PHONE_STREAM_UNKEPT,  // the receiver could not store the content
	PHONE_STREAM_REFUSED, // the receiver has refused the offer with phone_stream_answer
	PHONE_STREAM_BROKEN,  // one end has aborted, or the call's QUIC connection has ended
};

enum { PHONE_TAKE_VOICE = 1, PHONE_TAKE_STREAMS = 2 };

// Sets the kinds of calls that this program accepts. what: a mask of PHONE_TAKE_* bits. The default
// is PHONE_TAKE_VOICE alone. A call of another kind only causes the event PHONE_OTHER, so that
// another program of the same user can accept it. identity_seed: the secret seed of the user's
// identity key, as in phone_config. The phone keeps the seed until it is freed, because streams
// need it, even in outgoing calls.
void phone_take(struct phone *phone, unsigned what, const uint8_t identity_seed[ENDPOINT_KEY_SIZE]);

// Makes a call as phone_call does, but only for streams: it does not ring.
int phone_connect(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now);

// Offers a file or a text to the peer of a call, and sets *stream. Returns 0 or a negative errno.
// -ENOENT: no such call. -ENOTCONN: the call is not answered yet. -EAGAIN: too many streams are
// open, or the QUIC connection is not open yet; retry after a PHONE_STREAM_ROOM event that names no
// stream. -EOPNOTSUPP: the call is onion-routed through circuits, or phone_take was not called.
int phone_stream_offer(struct phone *phone, uint64_t call, const struct phone_thing *thing,
	uint64_t *stream, struct endpoint_time now);
// Returns the offset of the bytes that phone_stream_write expects next, or UINT64_MAX if it expects
// none. The offset may go back to 0 once, if the receiver's partial copy differs from the sender's
// content.
uint64_t phone_stream_next(struct phone *phone, uint64_t stream);
// Queues the next bytes of a stream for sending, and returns how many it accepted. If it returns 0,
// wait for PHONE_STREAM_ROOM.
size_t phone_stream_write(struct phone *phone, uint64_t stream, const void *data, size_t size,
	struct endpoint_time now);

// Resumes a transfer at the receiver. Pass the bytes that an earlier attempt has stored, in order
// from offset 0, before calling phone_stream_answer.
void phone_stream_have(struct phone *phone, uint64_t stream, const void *data, size_t size);
void phone_stream_answer(struct phone *phone, uint64_t stream, enum phone_stream_answer answer,
	struct endpoint_time now);
// Tells the sender whether the receiver has stored the content. Call it after PHONE_STREAM_WHOLE.
// With `kept` false, it may be called at any time after phone_stream_answer.
void phone_stream_keep(struct phone *phone, uint64_t stream, bool kept, struct endpoint_time now);
// Aborts the stream, from either end.
void phone_stream_stop(struct phone *phone, uint64_t stream, struct endpoint_time now);

#ifdef __cplusplus
}
#endif
