// SPDX-License-Identifier: BSD-3-Clause
// Sends files and text messages inside a call, at the link's full speed. They take a direct path if
// the call has one, and the relay otherwise. Each travels as a QUIC stream (endpoint/quic). The
// rules of phone.h for threads and callbacks apply.
//
// Both applications first enable streams with phone_take. The PHONE_* names below are events.
//
// The sender:
//   1. Calls phone_connect and waits for PHONE_ANSWERED, or uses a running voice call.
//   2. Calls phone_stream_offer.
//   3. On each PHONE_STREAM_ROOM, calls phone_stream_write with the bytes at the offset that
//      phone_stream_next returns.
//
// The receiver:
//   1. On PHONE_CONNECT, accepts the call with phone_answer, or rejects it with phone_hangup.
//   2. On PHONE_STREAM_OFFERED, passes any partial copy to phone_stream_have. It then accepts or
//      refuses the offer with phone_stream_answer.
//   3. Stores the bytes of each PHONE_STREAM_DATA.
//   4. On PHONE_STREAM_WHOLE, confirms the transfer with phone_stream_keep.
//
// Both ends finally get PHONE_STREAM_ENDED. If a call ends during a transfer, call again and repeat
// the offer. The transfer then resumes.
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
	// Identifies the file or text. To resume a transfer, repeat the offer with the same id.
	uint8_t id[16];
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

// Enables streams, and chooses which kinds of incoming calls this program handles.
//
// `what` is a mask of:
//   PHONE_TAKE_VOICE    voice calls (the default)
//   PHONE_TAKE_STREAMS  calls that carry only streams (phone_connect)
// A call of another kind only causes a PHONE_OTHER event. It is not rejected, so that another of
// the user's programs can answer it.
//
// `identity_seed` must equal phone_config.identity_seed. QUIC authenticates with the user's
// private identity key, even in outgoing calls. So the phone keeps that key in memory until
// phone_free.
void phone_take(struct phone *phone, unsigned what, const uint8_t identity_seed[ENDPOINT_KEY_SIZE]);

// Makes a call as phone_call does, but only for streams: it does not ring.
int phone_connect(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now);

// Offers a file or a text to the peer of a call, and sets *stream to the new stream's id. Returns
// 0, or:
//   -ENOENT      There is no such call.
//   -ENOTCONN    The call is not answered yet.
//   -EAGAIN      Too many streams are open, or the QUIC connection is not open yet. When the
//                connection opens, the phone emits PHONE_STREAM_ROOM with stream.id 0.
//   -EOPNOTSUPP  The phone uses onion routing, or phone_take was not called.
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
// Tells the sender whether the receiver has stored the content. Report success (`kept` is true)
// only after PHONE_STREAM_WHOLE. Report a failure at any time after phone_stream_answer.
void phone_stream_keep(struct phone *phone, uint64_t stream, bool kept, struct endpoint_time now);
// Aborts the stream, from either end.
void phone_stream_stop(struct phone *phone, uint64_t stream, struct endpoint_time now);

#ifdef __cplusplus
}
#endif
