// SPDX-License-Identifier: BSD-3-Clause
// See firewall_watch.h.
#include "controlplane/machine/firewall_watch.h"

#include "lib/host/clock_ms.h"

constexpr uint64_t SLOW_MS = 20;
constexpr uint64_t REST_FACTOR = 100;

static void judge(struct firewall_watch *watch, struct machine machine)
{
	const uint64_t began_ms = clock_ms(CLOCK_THREAD_CPUTIME_ID);

	ruleset_read(&machine.ruleset);
	watch->result = firewall_judge(&machine, &watch->subject);
	ruleset_forget(&machine.ruleset);
	watch->cost_ms = clock_ms(CLOCK_THREAD_CPUTIME_ID) - began_ms;
}

static void *run(void *argument)
{
	struct firewall_watch *watch = argument;
	struct machine machine;

	if (machine_read(&machine, false) == 0)
		judge(watch, machine);
	machine_forget(&machine);
	watch->finished = true;
	return nullptr;
}

static void take_result(struct firewall_watch *watch, uint64_t now_ms)
{
	watch->finding = watch->result;
	watch->due_ms = watch->cost_ms > SLOW_MS ? now_ms + REST_FACTOR * watch->cost_ms : 0;
}

void firewall_watch_look(struct firewall_watch *watch, const struct machine *machine,
	const struct config *config, uint64_t now_ms)
{
	if (watch->running && watch->finished) {
		firewall_watch_end(watch);
		take_result(watch, now_ms);
	}
	if (watch->running || now_ms < watch->due_ms)
		return;
	watch->subject = firewall_subject_of(machine, config);
	watch->subject.addresses =
		memcpy(watch->addresses, config->address.listen, sizeof(watch->addresses));
	if (watch->cost_ms > SLOW_MS) {
		watch->finished = false;
		watch->running = pthread_create(&watch->thread, nullptr, run, watch) == 0;
		return;
	}
	judge(watch, *machine);
	take_result(watch, now_ms);
}

void firewall_watch_end(struct firewall_watch *watch)
{
	if (watch->running)
		pthread_join(watch->thread, nullptr);
	watch->running = false;
}
