// SPDX-License-Identifier: BSD-3-Clause
// Takes the keys of the terminal on standard input one by one. A line that the terminal edited
// itself could not be drawn again after other output, and its age would be unknown.
#pragma once

enum keyboard_state {
	KEYBOARD_NONE,  // there is no terminal, or relaycall is in the background
	KEYBOARD_TAKEN, // just now, so the shell may have written to the screen
	KEYBOARD_KEPT,
};

// Returns false if relaycall is a background job of that terminal. A read would then stop it.
bool keyboard_is_ours(void);
// Turns off the terminal's line editing. Call it before each use, because of job control.
enum keyboard_state keyboard_take(void);
// Restores the terminal. Ctrl-Z and SIGQUIT do that too.
void keyboard_release(void);
// Returns true if a byte is the terminal's key for a function, such as VERASE.
bool keyboard_is(char key, unsigned function);
