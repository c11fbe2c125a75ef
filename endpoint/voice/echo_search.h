// SPDX-License-Identifier: BSD-3-Clause
// Finds the delay of an echo that is not being cancelled. It correlates the filter's output with
// the played sound, with equal weight for all frequencies (GCC-PHAT).
#pragma once

#include "endpoint/voice/spectrum.h"

enum {
	ECHO_SEARCH_FRAMES = 32, // the longest delay
	ECHO_SEARCH_BINS = 192,  // up to 4.5 kHz
};

// Starts as zeros. The arrays' first index is the delay in frames.
struct echo_search {
	float complex played[ECHO_SEARCH_FRAMES][ECHO_SEARCH_BINS]; // phases only
	float complex cross[ECHO_SEARCH_FRAMES][ECHO_SEARCH_BINS];
	int delay;    // of the highest peak, in samples
	float height; // of that peak; 1: nothing but this echo
	int rises;    // frames in which that peak grew
};

// Takes the spectrum of each played frame.
void echo_search_play(struct echo_search *search, const float complex *played);
// Takes a frame's spectra before and after the filter. Returns true if search->delay has an echo.
bool echo_search_find(
	struct echo_search *search, const float complex *captured, const float complex *left);
