// SPDX-License-Identifier: BSD-3-Clause
// Runs a client of client.h for each FOLDER, each on its own thread: clients_on_threads FOLDER...
// A client sends letters, live texts and FOLDER/file to its contact "next", and calls it. It prints
// the texts that it gets, and stores files in FOLDER/in.
#include "endpoint/client.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum { USERS_MAX = 16, TEXTS = 5 };

struct user {
	pthread_t thread;
	const char *folder;
	struct br *br;
	unsigned steps, registered;
	bool heard;
};

static unsigned user_count;
static atomic_uint steps_done; // relaxed: an order between the threads would hide races

static void need(const struct user *user, int result)
{
	if (result == BR_OK)
		return;
	fprintf(stderr, "%s, step %u: %s\n", user->folder, user->steps, br_error(user->br));
	_Exit(1);
}

static bool on_event(void *context, const struct br_event *event)
{
	struct user *user = context;

	user->registered += br_event_type(event) == BR_REGISTERED;
	if (br_event_type(event) == BR_TEXT)
		printf("%s got %s\n", user->folder, br_event_text(event, "text"));
	if (br_event_type(event) == BR_INCOMING)
		br_accept(user->br, br_event_id(event));
	return true;
}

static bool speak(void *context, br_id call, int16_t *frame, bool sent)
{
	const struct user *caller = context;

	(void)call, (void)sent;
	for (int i = 0; i < BR_FRAME_SAMPLES; i++)
		frame[i] = (int16_t)(i % 96 * 200 - 9600);
	return caller == NULL || !caller->heard;
}

static void hear(void *context, br_id call, const int16_t *frame)
{
	struct user *caller = context;

	(void)call;
	for (int i = 0; i < BR_FRAME_SAMPLES; i++)
		caller->heard |= frame[i] > 3000;
}

// Turns the client's loop until all clients have come this far.
static void meet(struct user *user)
{
	const struct timespec pause = {.tv_nsec = 10000000};

	user->steps++;
	atomic_fetch_add_explicit(&steps_done, 1, memory_order_relaxed);
	while (atomic_load_explicit(&steps_done, memory_order_relaxed) < user->steps * user_count)
		if (br_wait(user->br, 0, 10) == BR_OK)
			nanosleep(&pause, NULL);
}

static void fetch(struct user *user)
{
	br_id id = 0;

	need(user, br_sync(user->br, &id));
	need(user, br_wait(user->br, id, -1));
	meet(user);
}

static void send_all(struct user *user, const char *kind, unsigned flags)
{
	char text[PATH_MAX];
	br_id id = 0;

	for (int i = 0; i < TEXTS; i++) {
		snprintf(text, sizeof(text), "%s %d of %s", kind, i, user->folder);
		need(user, br_send_text(user->br, "next", text, flags, &id));
		need(user, br_wait(user->br, id, -1));
	}
	snprintf(text, sizeof(text), "%s/file", user->folder);
	need(user, br_send_file(user->br, "next", text, flags, &id));
	need(user, br_wait(user->br, id, -1));
	meet(user);
}

static void *run(void *context)
{
	struct user *user = context;
	const struct br_sound callee = {.capture = speak};
	const struct br_sound caller = {.context = user, .capture = speak, .play = hear};
	char path[PATH_MAX];
	br_id id = 0;

	snprintf(path, sizeof(path), "%s/identity", user->folder);
	need(user, br_open(&user->br, path, on_event, user));
	snprintf(path, sizeof(path), "%s/in", user->folder);
	need(user, br_set(user->br, "dir", path));
	need(user, br_set(user->br, "timeout", "60"));
	fetch(user);
	send_all(user, "letter", BR_LATER);
	fetch(user);
	need(user, br_listen(user->br, NULL));
	need(user, br_listen_calls(user->br, &callee, NULL));
	while (user->registered < 2)
		br_wait(user->br, 0, 10);
	meet(user);
	send_all(user, "text", BR_NOW);
	need(user, br_call(user->br, "next", &caller, 0, &id));
	need(user, br_wait(user->br, id, -1));
	meet(user);
	br_close(user->br);
	return NULL;
}

int main(int argc, char **argv)
{
	struct user users[USERS_MAX] = {0};

	user_count = (unsigned)argc - 1;
	if (user_count > USERS_MAX)
		return 2;
	for (unsigned i = 0; i < user_count; i++) {
		users[i].folder = argv[i + 1];
		if (pthread_create(&users[i].thread, NULL, run, &users[i]) != 0)
			_Exit(2);
	}
	for (unsigned i = 0; i < user_count; i++)
		pthread_join(users[i].thread, NULL);
	return 0;
}
