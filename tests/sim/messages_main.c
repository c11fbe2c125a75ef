// SPDX-License-Identifier: BSD-3-Clause
// sim-messages [--seed N] [--people N] [--days N] [--real-crypto] [--letters-only] [--follow]
#include "tests/sim/messages_sim.h"

#include "tests/sim/number.h"

#include <sodium.h>

#include <getopt.h>
#include <malloc.h>
#include <stdlib.h>

enum { BEGIN = 1830000000 };

struct simulation sim;

int main(int argc, char **argv)
{
	static const struct option options[] = {{"seed", required_argument, NULL, 's'},
		{"people", required_argument, NULL, 'p'}, {"days", required_argument, NULL, 'd'},
		{"real-crypto", no_argument, NULL, 'r'}, {"follow", no_argument, NULL, 'f'},
		{"letters-only", no_argument, NULL, 'l'}, {0}};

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
	scenario_play();
	return 0;
}
