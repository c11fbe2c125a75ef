// SPDX-License-Identifier: BSD-3-Clause
// See keyboard.h.
#include "endpoint/relaycall/keyboard.h"

#include <signal.h>
#include <termios.h>
#include <unistd.h>

static struct termios original;
static volatile sig_atomic_t is_taken;

bool keyboard_is_ours(void)
{
	const pid_t foreground = tcgetpgrp(STDIN_FILENO);

	return foreground < 0 || foreground == getpgrp();
}

void keyboard_release(void)
{
	if (is_taken && keyboard_is_ours())
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &original);
	is_taken = false;
}

static void on_signal(int number)
{
	keyboard_release();
	(void)raise(number);
}

static void release_at(int number)
{
	const struct sigaction once = {
		.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND | SA_RESTART};
	struct sigaction before;

	if (sigaction(number, NULL, &before) == 0 && before.sa_handler != SIG_IGN)
		(void)sigaction(number, &once, NULL);
}

enum keyboard_state keyboard_take(void)
{
	struct termios mode;

	if (tcgetattr(STDIN_FILENO, &mode) != 0 || !keyboard_is_ours())
		return KEYBOARD_NONE;
	if (is_taken && !(mode.c_lflag & ICANON))
		return KEYBOARD_KEPT;
	original = mode;
	is_taken = true;
	release_at(SIGTSTP);
	release_at(SIGQUIT);
	mode.c_lflag &= ~(tcflag_t)(ICANON | (isatty(STDERR_FILENO) ? ECHO : 0));
	mode.c_cc[VMIN] = 1;
	mode.c_cc[VTIME] = 0;
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &mode);
	return KEYBOARD_TAKEN;
}

bool keyboard_is(char key, unsigned function)
{
	return key != _POSIX_VDISABLE && (cc_t)key == original.c_cc[function];
}
