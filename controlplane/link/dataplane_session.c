// SPDX-License-Identifier: BSD-3-Clause
// The messages of one dataplane connection, taken apart and matched to requests. A request is found
// by the low bits of its id in a table of slots: ids count up, and one whose slot is still taken by
// an older request in flight is skipped.
#include "controlplane/link/dataplane_session.h"

#include "dataplane/api/frames.h"

#include <assert.h>
#include <errno.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

// The first version of the dataplane that knows the types in is_known.
static constexpr char NEW_TYPES_SINCE[] = "0.6";

enum session_phase { SESSION_IDLE, SESSION_GREETING, SESSION_READY };

struct request {
	uint32_t id; // 0: free
	uint32_t type;
	uint64_t since_ms; // made, or last answered for a stream
	dataplane_callback callback;
	void *context;
};

struct dataplane_session {
	struct dataplane_events events;
	enum session_phase phase;
	bool is_older; // the dataplane is older than NEW_TYPES_SINCE
	uint32_t next_id;
	uint32_t in_flight;
	uint64_t now_ms;             // as of the last call that told the time
	uint64_t snapshot_ms;        // when the latest part of a snapshot came
	const uint8_t *received_end; // of the datagram that is being taken apart
	struct request requests[DATAPLANE_REQUESTS_MAX];
	// Ring of datagrams: [first, first + count) wait, the last of them is still being filled.
	struct api_batch batches[DATAPLANE_BATCHES_MAX];
	uint32_t first, count;
	// Messages are only 4-byte aligned in a datagram; they are handled from here.
	alignas(16) uint8_t scratch[API_PAYLOAD_MAX];
};

struct dataplane_session *dataplane_session_create(const struct dataplane_events *events)
{
	struct dataplane_session *session = calloc(1, sizeof(*session));
	if (!session)
		return NULL;
	session->events = *events;
	session->next_id = 1;
	return session;
}

void dataplane_session_free(struct dataplane_session *session)
{
	if (!session)
		return;
	dataplane_session_end(session);
	for (unsigned i = 0; i < DATAPLANE_BATCHES_MAX; i++)
		free(session->batches[i].data);
	free(session);
}

uint32_t dataplane_session_in_flight(const struct dataplane_session *session)
{
	return session->in_flight;
}

// ---- sending ----

static struct api_batch *batch_at(struct dataplane_session *session, uint32_t offset)
{
	return &session->batches[(session->first + offset) % DATAPLANE_BATCHES_MAX];
}

static bool batch_start(struct dataplane_session *session)
{
	if (session->count == DATAPLANE_BATCHES_MAX)
		return false;
	struct api_batch *batch = batch_at(session, session->count);
	if (!batch->data) {
		batch->data = malloc(API_DATAGRAM_MAX);
		if (!batch->data)
			return false;
	}
	batch->length = 0;
	session->count++;
	return true;
}

static bool queue(struct dataplane_session *session, uint32_t id, uint32_t type, const void *part1,
	uint32_t size1, const void *part2, uint32_t size2)
{
	if (session->count && api_batch_append(batch_at(session, session->count - 1), id, type,
				      part1, size1, part2, size2))
		return true;
	if (size1 + size2 > API_PAYLOAD_MAX || !batch_start(session))
		return false;
	return api_batch_append(
		batch_at(session, session->count - 1), id, type, part1, size1, part2, size2);
}

const uint8_t *dataplane_session_output(struct dataplane_session *session, size_t *size)
{
	*size = 0;
	if (!session->count)
		return NULL;
	struct api_batch *batch = batch_at(session, 0);
	*size = batch->length;
	return batch->data;
}

void dataplane_session_sent(struct dataplane_session *session)
{
	assert(session->count);
	struct api_batch *batch = batch_at(session, 0);
	explicit_bzero(batch->data, batch->length);
	batch->length = 0;
	session->first = (session->first + 1) % DATAPLANE_BATCHES_MAX;
	session->count--;
}

// ---- requests ----

static struct request *request_slot(struct dataplane_session *session, uint32_t id)
{
	return &session->requests[id & (DATAPLANE_REQUESTS_MAX - 1)];
}

static uint32_t request_make(struct dataplane_session *session, enum api_type type,
	const void *payload, uint32_t size, dataplane_callback callback, void *context)
{
	if (session->in_flight == DATAPLANE_REQUESTS_MAX)
		return 0;
	while (session->next_id == 0 || request_slot(session, session->next_id)->id)
		session->next_id++;
	uint32_t id = session->next_id;
	if (!queue(session, id, type, payload, size, NULL, 0))
		return 0;
	session->next_id++;
	session->in_flight++;
	*request_slot(session, id) = (struct request){
		.id = id,
		.type = type,
		.since_ms = session->now_ms,
		.callback = callback,
		.context = context,
	};
	return id;
}

bool dataplane_session_has_room(const struct dataplane_session *session)
{
	return session->phase == SESSION_READY && session->in_flight < DATAPLANE_REQUESTS_BULK &&
	       session->count < DATAPLANE_BATCHES_BULK;
}

// Tells if the dataplane knows a request. It would close the connection at any other.
static bool is_known(const struct dataplane_session *session, enum api_type type)
{
	return !session->is_older || (type != API_WATCH && type != API_SITE_SET);
}

uint32_t dataplane_session_request(struct dataplane_session *session, enum api_type type,
	const void *payload, uint32_t size, bool bulk, dataplane_callback callback, void *context)
{
	if (session->phase != SESSION_READY || !is_known(session, type) ||
		(bulk && !dataplane_session_has_room(session)))
		return 0;
	return request_make(session, type, payload, size, callback, context);
}

bool dataplane_session_send(struct dataplane_session *session, enum api_type type,
	const void *part1, uint32_t size1, const void *part2, uint32_t size2)
{
	return session->phase == SESSION_READY &&
	       queue(session, 0, type, part1, size1, part2, size2);
}

static void request_finish(struct dataplane_session *session, struct request *request)
{
	*request = (struct request){0};
	session->in_flight--;
}

void dataplane_session_note_pause(struct dataplane_session *session, uint64_t ms)
{
	session->snapshot_ms += ms;
	for (unsigned i = 0; i < DATAPLANE_REQUESTS_MAX; i++)
		session->requests[i].since_ms += ms;
}

bool dataplane_session_tick(struct dataplane_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	// The dataplane answers other requests only after a snapshot, however long that takes.
	if (!session->in_flight || now_ms < session->snapshot_ms + DATAPLANE_ANSWER_TIMEOUT_MS)
		return false;
	for (unsigned i = 0; i < DATAPLANE_REQUESTS_MAX; i++) {
		const struct request *request = &session->requests[i];
		if (request->id && now_ms >= request->since_ms + DATAPLANE_ANSWER_TIMEOUT_MS)
			return true;
	}
	return false;
}

// ---- life ----

bool dataplane_session_begin(struct dataplane_session *session, uint64_t now_ms)
{
	assert(session->phase == SESSION_IDLE && !session->in_flight && !session->count);
	session->now_ms = now_ms;
	session->phase = SESSION_GREETING;
	const struct api_hello hello = {.version = API_VERSION, .role = API_ROLE_CONTROL};
	if (request_make(session, API_HELLO, &hello, sizeof(hello), NULL, NULL))
		return true;
	session->phase = SESSION_IDLE;
	return false;
}

void dataplane_session_end(struct dataplane_session *session)
{
	session->phase = SESSION_IDLE;
	while (session->count)
		dataplane_session_sent(session);
	session->first = 0;
	for (unsigned i = 0; i < DATAPLANE_REQUESTS_MAX && session->in_flight; i++) {
		struct request request = session->requests[i];
		if (!request.id)
			continue;
		request_finish(session, &session->requests[i]);
		const struct dataplane_answer answer = {
			.id = request.id, .type = request.type, .result = -ENOTCONN, .last = true};
		if (request.callback)
			request.callback(request.context, &answer);
	}
}

// ---- receiving ----

static int receive_hello(struct dataplane_session *session, const struct api_frame *frame)
{
	if (frame->header.length < 0) {
		session->events.refused(session->events.context, frame->header.length);
		return -ECONNREFUSED;
	}
	struct api_hello_answer hello;
	if (frame->size != sizeof(hello))
		return -EBADMSG;
	memcpy(&hello, frame->payload, sizeof(hello));
	hello.program_version[sizeof(hello.program_version) - 1] = '\0';
	int rc = 0;
	if (hello.version != API_VERSION) {
		session->events.refused(session->events.context, -EPROTO);
		rc = -ECONNREFUSED;
	} else {
		session->phase = SESSION_READY;
		session->is_older = strverscmp(hello.program_version, NEW_TYPES_SINCE) < 0;
		session->events.connected(session->events.context, &hello);
	}
	explicit_bzero(&hello, sizeof(hello));
	return rc;
}

// The payload of the answer that comes DATAPLANE_AHEAD later, if it is one like this in the same
// datagram.
static const uint8_t *look_ahead(
	const struct dataplane_session *session, const struct api_frame *frame)
{
	size_t distance = DATAPLANE_AHEAD * (sizeof(frame->header) + api_padded(frame->size));
	if ((size_t)(session->received_end - frame->payload) < distance + frame->size)
		return NULL;
	const uint8_t *ahead = frame->payload + distance;
	return memcmp(ahead - sizeof(frame->header), &frame->header, sizeof(frame->header)) == 0
		       ? ahead
		       : NULL;
}

static int receive_stream(struct dataplane_session *session, struct request *request,
	const struct api_frame *frame, uint32_t item_size)
{
	if (frame->size % item_size)
		return -EBADMSG;
	struct dataplane_answer answer = {
		.id = request->id, .type = request->type, .size = item_size};
	dataplane_callback callback = request->callback;
	void *context = request->context;
	if (request->type == API_SNAPSHOT)
		session->snapshot_ms = session->now_ms;
	if (frame->header.length <= 0) {
		answer.result = frame->header.length;
		answer.last = true;
		answer.size = 0;
		request_finish(session, request);
		if (callback)
			callback(context, &answer);
		return 0;
	}
	request->since_ms = session->now_ms;
	answer.ahead = look_ahead(session, frame);
	memcpy(session->scratch, frame->payload, frame->size);
	for (uint32_t offset = 0;
		callback && session->phase != SESSION_IDLE && offset < frame->size;
		offset += item_size) {
		answer.payload = session->scratch + offset;
		callback(context, &answer);
	}
	return 0;
}

static int receive_answer(struct dataplane_session *session, const struct api_frame *frame)
{
	struct request *request = request_slot(session, frame->header.id);
	if (request->id != frame->header.id || request->type != frame->header.type)
		return -EBADMSG;
	if (request->type == API_HELLO) {
		request_finish(session, request);
		return receive_hello(session, frame);
	}
	const struct dataplane_layout *layout =
		session->events.layout(session->events.context, request->type);
	if (layout && layout->is_list)
		return receive_stream(session, request, frame, layout->size);
	if (frame->header.length >= 0 && frame->size != (layout ? layout->size : 0))
		return -EBADMSG;
	memcpy(session->scratch, frame->payload, frame->size);
	const struct dataplane_answer answer = {
		.id = request->id,
		.type = request->type,
		.result = frame->header.length < 0 ? frame->header.length : 0,
		.last = true,
		.payload = session->scratch,
		.size = frame->size,
	};
	dataplane_callback callback = request->callback;
	void *context = request->context;
	request_finish(session, request);
	if (callback)
		callback(context, &answer);
	return 0;
}

static int receive_event(struct dataplane_session *session, const struct api_frame *frame)
{
	const struct dataplane_events *events = &session->events;
	if (session->phase != SESSION_READY || frame->header.length < 0)
		return -EBADMSG;
	memcpy(session->scratch, frame->payload, frame->size);
	if (!events->event(events->context, frame->header.type, session->scratch, frame->size))
		return -EBADMSG;
	return 0;
}

int dataplane_session_receive(
	struct dataplane_session *session, uint8_t *datagram, size_t size, uint64_t now_ms)
{
	const uint8_t *position = datagram;
	const uint8_t *end = datagram + size;
	struct api_frame frame;
	int rc = 0;
	session->now_ms = now_ms;
	session->received_end = end;
	// A callback may end the session; what follows in the datagram is then nobody's.
	while (session->phase != SESSION_IDLE &&
		(rc = api_frame_next(&position, end, &frame)) == 1) {
		rc = frame.header.id ? receive_answer(session, &frame)
				     : receive_event(session, &frame);
		explicit_bzero(session->scratch, frame.size);
		if (rc)
			break;
	}
	explicit_bzero(datagram, size);
	return rc < 0 ? rc : 0;
}
