// SPDX-License-Identifier: BSD-3-Clause
// The apps of [push] apns and fcm: their keys, their bearer tokens, and their pauses.
#include "services/push/private.h"

#include <sodium.h>

#include <time.h>

enum {
	RENEW_S = 50 * 60,  // both providers accept a bearer token for an hour
	DENIED_S = 20 * 60, // APNs refuses more frequent renewals
	DOWN_LEAST_S = 10,
	DOWN_MAX_S = 15 * 60,
	DOWN_DEVICES = 5, // whose pushes fail in a row
};

static void open_app(struct push_app *app, const char *file, const struct control_push_key *key)
{
	app->file = file;
	if (key->error)
		snprintf(app->trouble, sizeof(app->trouble),
			"relay-controlplane cannot read %s: %s: correct that, then run relayctl "
			"reload",
			file, strerror(key->error));
	else if (app->apns ? jwt_key_read(&app->key, key->text, false)
			   : push_fcm_read_account(app, key->text))
		app->provider = app->apns ? &push_apns : &push_fcm;
	else
		snprintf(app->trouble, sizeof(app->trouble),
			"%s holds no usable key: put the %s there, then run relayctl reload", file,
			app->apns ? "signing key's .p8 file" : "service account's JSON file");
}

void push_apps_open(struct push *push, const struct control_push *settings)
{
	const struct config_push *config = &push->config;
	struct push_app *app = push->apps;
	// Lines with a URL come last, so a broken sandbox holds up no other push.
	for (int with_url = 0; with_url <= 1; with_url++)
		for (unsigned i = 0; i < config->apns_count; i++) {
			const char *url = strstr(config->apns[i].topics, "https://");
			if ((url != NULL) != with_url)
				continue;
			app->apns = &config->apns[i];
			app->url = url ? url : config->apns_url;
			open_app(app++, config->apns[i].file, &settings->keys[i]);
		}
	for (unsigned i = 0; i < config->fcm_count; i++)
		open_app(&push->apps[CONFIG_PUSH_APPS + i], config->fcm[i],
			&settings->keys[CONFIG_PUSH_APPS + i]);
}

static bool has_topic(const struct config_apns *apns, const char *topic)
{
	const size_t length = strlen(topic);
	for (const char *at = apns->topics; at; at = strchr(at + 1, ' '))
		if (strcspn(at + 1, " ") == length && memcmp(at + 1, topic, length) == 0)
			return true;
	return false;
}

int push_apps_find(const struct push *push, const struct services_token *token, int first)
{
	for (int i = first; i < PUSH_APPS; i++) {
		const struct push_app *app = &push->apps[i];
		if (app->provider &&
			token->platform == (app->apns ? SERVICES_APNS : SERVICES_FCM) &&
			(app->apns ? has_topic(app->apns, token->app)
				   : strcmp(app->project, token->app) == 0))
			return i;
	}
	return -1;
}

bool push_apps_lack_key(const struct push *push, const struct services_token *token)
{
	for (unsigned i = 0; i < push->config.apns_count; i++)
		if (!push->apps[i].provider && has_topic(push->apps[i].apns, token->app))
			return true;
	return false;
}

bool push_app_authorize(struct push_app *app)
{
	const time_t now = time(NULL);
	if (app->logs_in)
		return false;
	if (app->bearer[0] && now < app->expires && now > app->issued - DENIED_S)
		return true;
	app->bearer[0] = 0;
	app->issued = now;
	app->expires = now + RENEW_S;
	app->generation++;
	app->has_worked = false;
	return app->apns &&
	       jwt_sign(app->bearer, &app->key, app->apns->key_id,
		       json_pack("{s:s,s:I}", "iss", app->apns->team, "iat", (json_int_t)now));
}

// Tells if a failure concerns the whole app. A single device cannot cause that.
static bool is_outage(struct push_app *app, const struct push_job *job)
{
	uint8_t hash[crypto_generichash_BYTES];
	crypto_generichash(hash, sizeof(hash), (const uint8_t *)job->token.device,
		strlen(job->token.device), NULL, 0);
	uint16_t device;
	memcpy(&device, hash, sizeof(device));
	app->failed_devices += app->failed_devices == 0 || device != app->last_failed;
	app->last_failed = device;
	return !job->done || app->failed_devices >= DOWN_DEVICES;
}

// Returns the seconds of the pause that a failure causes.
static unsigned react(struct push_app *app, const struct push_job *job, struct push_verdict verdict)
{
	char reason[SERVICES_REASON_TEXT_SIZE];
	app->reason = verdict.outcome.reason;
	services_wake_reason_format(&app->reason, reason);
	if (++app->errors >= PUSH_ERRORS_WARNING || verdict.outcome.result == PUSH_blocked)
		snprintf(app->trouble, sizeof(app->trouble),
			"pushes with the key %.107s fail: %s: check %s, then run relayctl reload",
			app->file, reason,
			verdict.app == PUSH_APP_DOWN
				? "the provider, DNS, the firewall, and [push] allow, deny and ca"
				: "the app's settings at the provider");
	if (verdict.app == PUSH_APP_FINE || (verdict.app == PUSH_APP_DOWN && !is_outage(app, job)))
		return 0;
	if (verdict.app == PUSH_APP_DOWN)
		return app->failures < 7 ? (unsigned)DOWN_LEAST_S << app->failures++ : DOWN_MAX_S;
	app->bearer[0] = 0;
	if (verdict.app == PUSH_APP_EXPIRED &&
		(app->apns ? time(NULL) >= app->issued + DENIED_S : app->has_worked))
		return 0;
	snprintf(app->trouble, sizeof(app->trouble),
		"the push provider refuses the key %.107s: %s: check the key, its ids, its "
		"permissions and this "
		"machine's clock, then run relayctl reload",
		app->file, reason);
	return DENIED_S;
}

void push_app_resume(struct push_app *app)
{
	app->failures = app->errors = app->failed_devices = app->last_failed = 0;
	app->paused_until_ms = 0;
	app->trouble[0] = 0;
}

void push_app_hear(const struct push_job *job, struct push_verdict verdict)
{
	struct push *push = job->origin->push;
	struct push_app *app = job->origin->app;
	const uint64_t now_ms = uv_now(&push->loop);
	// Parallel requests fail together, and count as one failure.
	if (job->generation != app->generation || now_ms < app->paused_until_ms)
		return;
	uv_mutex_lock(&push->lock);
	app->has_worked |= job->done && verdict.app == PUSH_APP_FINE;
	if (push_is_trouble(verdict.outcome)) {
		app->paused_until_ms = now_ms + react(app, job, verdict) * UINT64_C(1000);
	} else if (job->done) {
		push_app_resume(app);
	}
	uv_mutex_unlock(&push->lock);
}
