// SPDX-License-Identifier: BSD-3-Clause
// sim-messages [--seed N] [--people N] [--days N] [--real-crypto] [--letters-only] [--follow]
// sim-messages --accounts|--absences [--seed N] [--real-crypto] [--follow]
// sim-messages --thief [--seed N] [--days N] [--real-crypto] [--follow]
// sim-messages --script tests/interop/scenario.txt
#include "tests/sim/messages_sim.h"

#include "tests/interop/scenario.h"
#include "tests/sim/number.h"

#include <sodium.h>

#include <getopt.h>
#include <malloc.h>
#include <stdlib.h>

enum { BEGIN = 1830000000 };

struct simulation sim;

static struct br *open_scripted(unsigned person, br_event_fn *event, void *context)
{
	sim.people[person].run.br = NULL; // the script has closed it
	return program_open(&sim.people[person], event, context);
}

// Plays the script that the other hosts play, without faults.
static bool play_script(const char *path)
{
	sim.people_count = 2;
	for (unsigned i = 0; i < 2; i++) {
		person_make(&sim.people[i], i, false);
		sim.people[i].in_touch[!i] = true;
	}
	return scenario_run(path, open_scripted);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {{"seed", required_argument, NULL, 's'},
		{"people", required_argument, NULL, 'p'}, {"days", required_argument, NULL, 'd'},
		{"real-crypto", no_argument, NULL, 'r'}, {"follow", no_argument, NULL, 'f'},
		{"letters-only", no_argument, NULL, 'l'}, {"script", required_argument, NULL, 'c'},
		{"accounts", no_argument, NULL, 'a'}, {"thief", no_argument, NULL, 't'},
		{"absences", no_argument, NULL, 'b'}, {0}};
	const char *script = NULL;

	sim.seed = 1;
	sim.people_count = 20;
	sim.days = 120;
	for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
		if (option == 's')
			sim.seed = option_number("seed", optarg, 0, UINT64_MAX);
		else if (option == 'p')
			sim.people_count = (unsigned)option_number("people", optarg, 3, PEOPLE_MAX);
		else if (option == 'd')
			sim.days = (unsigned)option_number("days", optarg, 10, 180);
		else if (option == 'r')
			sim.real_crypto = true;
		else if (option == 'f')
			sim.follows = true;
		else if (option == 'l')
			sim.letters_only = true;
		else if (option == 'a')
			sim.plays_accounts = true;
		else if (option == 'b')
			sim.plays_accounts = sim.plays_absences = true;
		else if (option == 't')
			sim.plays_thief = true;
		else if (option == 'c')
			script = optarg;
		else
			return 2;
	}
	setenv("CMOCKA_TEST_ABORT", "1", 1); // else the relay's assertions end the run silently
	dice_seed(&sim.dice, sim.seed, 0);
	dice_replace_libsodium(sim.seed);
	if (sodium_init() < 0)
		return 1;
	mallopt(M_MMAP_THRESHOLD, 32 << 20); // each client would map its buffers anew
	mallopt(M_TRIM_THRESHOLD, 256 << 20);
	host_move_clock((BEGIN + dice_below(&sim.dice, 30 * DAY)) * 1000);
	site_make_all();
	if (script != NULL)
		return play_script(script) ? 0 : 1;
	if (sim.plays_absences)
		absences_play();
	else if (sim.plays_accounts)
		accounts_play();
	else if (sim.plays_thief)
		chat_play();
	else
		scenario_play();
	return 0;
}
