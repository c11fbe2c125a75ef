// SPDX-License-Identifier: BSD-3-Clause
// Draws the trials as SVG: loss and delay over the number of calls, coloured by verdict.
#include "perf/relayload/results.h"

#include <math.h>

enum { LEFT = 70, WIDTH = 640, HEIGHT = 150, TICKS = 5, LOSS_BASE = 250, DELAY_BASE = 460 };

// People with colour blindness can tell these apart.
static const char *const colours[] = {[VERDICT_HELD] = "#0072b2",
	[VERDICT_LOSS] = "#d55e00",
	[VERDICT_GENERATOR] = "#999999",
	[VERDICT_REFUSED] = "#cc79a7",
	[VERDICT_FAILED] = "#000000"};

// Rounds the end of an axis up, so that its ticks are round numbers.
static double round_up(double value)
{
	const double unit = pow(10, floor(log10(value / TICKS)));
	return ceil(value / TICKS / unit) * unit * TICKS;
}

static double loss_of(const struct capacity_step *step)
{
	return step->loss;
}

static double delay_of(const struct capacity_step *step)
{
	return step->p99_ms;
}

static void draw_axes(FILE *out, int base, double right, double top)
{
	for (int i = 0; i <= TICKS; i++) {
		const int x = LEFT + WIDTH * i / TICKS, y = base - HEIGHT * i / TICKS;
		fprintf(out, "<path d='M%d %dh%d' stroke='#ddd'/>\n", LEFT, y, WIDTH);
		fprintf(out, "<text x='%d' y='%d' text-anchor='end'>%g</text>\n", LEFT - 10, y + 4,
			top * i / TICKS);
		fprintf(out, "<text x='%d' y='%d' text-anchor='middle'>%.0f</text>\n", x, base + 20,
			right * i / TICKS);
	}
}

static void draw_panel(FILE *out, const struct capacity *search, int base, const char *title,
	double (*value)(const struct capacity_step *))
{
	const struct capacity_step *end = search->steps + search->count;
	double right = TICKS, top = 0.05;
	for (const struct capacity_step *step = search->steps; step < end; step++) {
		right = fmax(right, step->calls);
		top = fmax(top, value(step));
	}
	right = round_up(right);
	top = round_up(top);
	fprintf(out, "<text x='%d' y='%d' font-weight='bold'>%s</text>\n", LEFT, base - HEIGHT - 12,
		title);
	draw_axes(out, base, right, top);
	if (search->best)
		fprintf(out, "<path d='M%.1f %dv-%d' stroke='%s' stroke-dasharray='4'/>\n",
			LEFT + WIDTH * search->best->calls / right, base, HEIGHT,
			colours[VERDICT_HELD]);
	for (const struct capacity_step *step = search->steps; step < end; step++)
		fprintf(out,
			"<circle cx='%.1f' cy='%.1f' r='4' fill='%s'><title>%u: "
			"%s</title></circle>\n",
			LEFT + WIDTH * step->calls / right, base - HEIGHT * value(step) / top,
			colours[step->verdict], step->calls, results_verdict(step->verdict));
}

void results_write_plot(FILE *out, const struct results *results)
{
	const struct capacity *search = &results->search;
	const bool lower_bound =
		search->next || !search->limit || search->limit->verdict == VERDICT_GENERATOR;
	fputs("<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 750 515' "
	      "font-family='sans-serif' font-size='13'>\n"
	      "<rect width='750' height='515' fill='white'/>\n",
		out);
	fprintf(out,
		"<text x='%d' y='30' font-size='18'>Calls that the server carries: %s%u</text>\n",
		LEFT, lower_bound ? "at least " : "", search->best ? search->best->calls : 0);
	fprintf(out, "<text x='%d' y='56'>", LEFT);
	for (enum verdict verdict = VERDICT_HELD; verdict <= VERDICT_FAILED; verdict++)
		fprintf(out, "<tspan fill='%s'>&#9679;</tspan> %s&#8195;", colours[verdict],
			results_verdict(verdict));
	fputs("</text>\n", out);
	draw_panel(out, search, LOSS_BASE, "Lost packets, %", loss_of);
	draw_panel(out, search, DELAY_BASE, "Delay, 99th percentile, ms", delay_of);
	fprintf(out, "<text x='%d' y='%d' text-anchor='middle'>calls</text>\n</svg>\n",
		LEFT + WIDTH / 2, DELAY_BASE + 42);
}
