// SPDX-License-Identifier: BSD-3-Clause
// See pacer.h.
#include "edge/pacer.h"

#include <sys/param.h>

enum {
	RESERVE_PARTS = 10,
	DEBT_LEAST = 64 * 1024, // bytes; leaves room for handshakes behind the test page
	HEADER_PARTS = 20,      // Ethernet, IP, TCP and TLS add one such part to full segments
};

static bool is_off(const struct pacer *pacer)
{
	return pacer->rate == 0 || pacer->is_bypassed;
}

static uint64_t spare_of(const struct pacer *pacer)
{
	return pacer->until > pacer->sent ? pacer->until - pacer->sent : 0;
}

static uint64_t available(const struct pacer *pacer)
{
	return spare_of(pacer) + (uint64_t)MAX(pacer->reserve, 0);
}

static void spend(struct pacer *pacer, uint64_t cost)
{
	const uint64_t spare = spare_of(pacer);
	pacer->sent += cost;
	if (pacer->reserve > 0 && cost > spare)
		pacer->reserve -= (int64_t)(cost - spare);
}

// Pays the debt, but leaves half of the available bytes to waiting flows.
static void repay(struct pacer *pacer)
{
	const uint64_t most = available(pacer) / (pacer->waiting > 0 ? 2 : 1);
	const uint64_t bytes = MIN(pacer->debt, most);
	spend(pacer, bytes);
	pacer->debt = pacer->rate != 0 ? pacer->debt - bytes : 0;
}

// Tells if the debt exceeds one of so many parts of the highest debt.
static bool owes(struct pacer *pacer, unsigned parts)
{
	const uint64_t rate = pacer->rate;
	if (rate == 0)
		return false;
	pthread_mutex_lock(&pacer->lock);
	const uint64_t debt = pacer->debt;
	pthread_mutex_unlock(&pacer->lock);
	return debt > MAX(rate / RESERVE_PARTS, DEBT_LEAST) / parts;
}

void pacer_charge(struct pacer *pacer, size_t bytes)
{
	if (pacer->rate == 0)
		return;
	pthread_mutex_lock(&pacer->lock);
	pacer->debt += bytes + bytes / HEADER_PARTS;
	repay(pacer);
	pthread_mutex_unlock(&pacer->lock);
}

bool pacer_try_charge(struct pacer *pacer, size_t bytes)
{
	if (owes(pacer, 2))
		return false;
	pacer_charge(pacer, bytes);
	return true;
}

bool pacer_is_overdrawn(struct pacer *pacer)
{
	return owes(pacer, 1);
}

// Gives a flow one of so many parts of the available bytes. Returns false if there are none.
static bool grant(struct pacer *pacer, struct pacer_flow *flow, size_t parts)
{
	const uint64_t bytes = available(pacer);
	if (bytes == 0)
		return false;
	const uint64_t part = MAX(bytes / parts, PACER_LEAST);
	flow->granted = MIN(flow->wanted, part);
	spend(pacer, flow->granted + flow->granted / HEADER_PARTS);
	return true;
}

size_t pacer_allow(struct pacer *pacer, struct pacer_flow *flow, size_t wanted)
{
	if (pacer->rate == 0)
		return wanted;
	pthread_mutex_lock(&pacer->lock);
	flow->wanted = wanted;
	if (is_off(pacer)) {
		flow->granted = wanted;
	} else if (flow->granted == 0 && !flow->waits &&
		   (pacer->waiting > 0 || !grant(pacer, flow, 1))) {
		if (flow->pause)
			flow->pause(flow->context);
		TAILQ_INSERT_TAIL(&pacer->queue, flow, entry);
		flow->waits = true;
		pacer->waiting++;
		pacer->waits++;
	}
	const size_t allowed = MIN(flow->granted, wanted);
	pthread_mutex_unlock(&pacer->lock);
	return allowed;
}

void pacer_use(struct pacer_flow *flow, size_t bytes)
{
	flow->granted -= MIN(flow->granted, bytes);
}

static void dequeue(struct pacer *pacer, struct pacer_flow *flow)
{
	TAILQ_REMOVE(&pacer->queue, flow, entry);
	flow->waits = false;
	pacer->waiting--;
}

// Resumes flows while there are bytes. Releases the lock meanwhile, because a flow may ask again.
static void serve(struct pacer *pacer)
{
	struct pacer_flow *flow;
	repay(pacer);
	while ((flow = TAILQ_FIRST(&pacer->queue)) &&
		(is_off(pacer) || grant(pacer, flow, pacer->waiting))) {
		dequeue(pacer, flow);
		pthread_mutex_unlock(&pacer->lock);
		flow->resume(flow->context);
		pthread_mutex_lock(&pacer->lock);
	}
}

void pacer_set(struct pacer *pacer, const struct control_pace *pace)
{
	pthread_mutex_lock(&pacer->lock);
	pacer->rate = pace->rate;
	pacer->until = pace->until;
	serve(pacer);
	pthread_mutex_unlock(&pacer->lock);
}

struct control_sent pacer_tick(struct pacer *pacer)
{
	pthread_mutex_lock(&pacer->lock);
	pacer->reserve = MIN(pacer->reserve, 0) +
			 (int64_t)(pacer->rate / RESERVE_PARTS / CONTROL_PACE_TICKS) + 1;
	serve(pacer);
	const struct control_sent report = {
		.type = CONTROL_SENT, .bytes = pacer->sent, .waits = pacer->waits};
	pthread_mutex_unlock(&pacer->lock);
	return report;
}

void pacer_cancel(struct pacer *pacer, struct pacer_flow *flow)
{
	pthread_mutex_lock(&pacer->lock);
	if (flow->waits)
		dequeue(pacer, flow);
	pthread_mutex_unlock(&pacer->lock);
}

void pacer_bypass(struct pacer *pacer, bool on)
{
	pthread_mutex_lock(&pacer->lock);
	pacer->is_bypassed = on;
	serve(pacer);
	pthread_mutex_unlock(&pacer->lock);
}

void pacer_open(struct pacer *pacer)
{
	*pacer = (struct pacer){0};
	pthread_mutex_init(&pacer->lock, NULL);
	TAILQ_INIT(&pacer->queue);
}

void pacer_close(struct pacer *pacer)
{
	pthread_mutex_destroy(&pacer->lock);
}
