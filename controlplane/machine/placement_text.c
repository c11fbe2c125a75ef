// SPDX-License-Identifier: BSD-3-Clause
// See placement_text.h.
#include "controlplane/machine/placement_text.h"

// A whole NIC needs this many free hugepages on its own node (dataplane/port/hugepages.c).
enum { DRIVER_PAGES = 8 };

static const char *plural(unsigned count)
{
	return count == 1 ? "" : "s";
}

static unsigned cores_on(const struct placement *placement, unsigned node)
{
	return placement_count_cores(placement, UINT64_C(1) << node);
}

// ---- workers and cores ----

static void write_mask(const struct placement *placement, FILE *out)
{
	unsigned online = 0, allowed = 0, isolated = 0;

	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++) {
		const struct topology_cpu *cpu = &placement->topology->cpus[i];
		online += cpu->online;
		allowed += cpu->allowed;
		isolated += cpu->online && cpu->isolated && !cpu->allowed;
	}
	if (allowed == online)
		return;
	fprintf(out,
		"# The dataplane's affinity mask is taken to be that of setup, which allows %u of "
		"%u CPUs.%s\n",
		allowed, online,
		isolated ? " It leaves out isolated CPUs (isolcpus). To use them, name them in "
			   "cores, and in CPUAffinity= of relay-dataplane.service."
			 : "");
}

void placement_text_limit(const struct placement *placement, FILE *out)
{
	const unsigned cores = placement_count_cores(placement, UINT64_MAX);

	write_mask(placement, out);
	if (placement->kind == PLACEMENT_SHARED || placement->kind == PLACEMENT_KEPT ||
		placement->sibling_workers > 0 || cores == 0)
		return;
	fprintf(out, "# Each worker gets a physical core of its own. The relay may use %u", cores);
	if (placement->topology->numa)
		fprintf(out, ", with %u on NUMA node %u", cores_on(placement, placement->node),
			placement->node);
	fputs(".\n", out);
}

static void write_nic(const struct placement *placement, const struct placement_nic *nic, FILE *out)
{
	if (nic->node < 0) {
		fprintf(out, "# The kernel does not tell the NUMA node of %s.%s\n", nic->name,
			placement_nic_nodes(placement)
				? ""
				: " So the node with memory and the most cores comes first.");
		return;
	}
	const unsigned node = (unsigned)nic->node;
	fprintf(out, "# %s is attached to NUMA node %u.", nic->name, node);
	if (cores_on(placement, node) == 0)
		fputs(" The relay may use no CPU there, so it takes the nearest node.", out);
	else if (node != placement->node && !placement->topology->nodes[node].has_memory)
		fputs(" That node has no memory, so the relay takes the nearest node.", out);
	fputc('\n', out);
}

static void write_buffers(const struct placement *placement, FILE *out)
{
	const uint64_t nics = placement_nic_nodes(placement);
	const bool has_several = (nics & (nics - 1)) != 0;

	fprintf(out, "# The shared tables are on node %u, with the main thread.", placement->node);
	if (has_several)
		fputs(" Each worker serves all NICs, so the packets of a NIC on another node cross "
		      "between nodes. NICs on one node would be faster.",
			out);
	if (placement->far_workers > 0)
		fprintf(out, " Node %u has too few cores, so other nodes run %u slower worker%s.",
			placement->node, placement->far_workers, plural(placement->far_workers));
	else
		fputs(" All workers run there too, because they would be slower on another node.",
			out);
	fputc('\n', out);
}

void placement_text_cores(const struct placement *placement, FILE *out)
{
	const unsigned workers = placement->core_count - 1;
	bool isolated = false;

	if (placement->kind == PLACEMENT_SHARED)
		fprintf(out,
			"# The CPUs are too few for the main thread and %u worker%s. So cores is "
			"not set, and threads share CPUs.\n",
			workers, plural(workers));
	if (placement->kind != PLACEMENT_CHOSEN)
		return;
	if (placement->topology->numa) {
		for (unsigned i = 0; i < placement->nic_count; i++)
			write_nic(placement, &placement->nics[i], out);
		write_buffers(placement, out);
	}
	for (unsigned i = 0; i < placement->core_count; i++)
		isolated |= placement->topology->cpus[placement->cores[i]].isolated;
	if (isolated)
		fputs("# The dataplane's affinity mask must include the isolated CPUs below: set "
		      "CPUAffinity= in relay-dataplane.service.\n",
			out);
	fputs("# One CPU for the main thread, then one for each worker.", out);
	if (placement->sibling_workers > 0)
		fprintf(out, " There are too few physical cores, so SMT siblings run %u worker%s.",
			placement->sibling_workers, plural(placement->sibling_workers));
	fputs("\ncores = ", out);
	for (unsigned i = 0; i < placement->core_count; i++)
		fprintf(out, "%s%u", i ? "," : "", placement->cores[i]);
	fputc('\n', out);
}

// ---- hugepages ----

// nr_hugepages also counts the pages that programs have taken.
static void write_reserve(
	const struct placement *placement, unsigned number, unsigned pages, FILE *out)
{
	const struct topology_node *node = &placement->topology->nodes[number];

	fprintf(out, " %u are free there now", node->free_pages);
	if (node->used_pages > 0)
		fprintf(out, ", and %u are in use", node->used_pages);
	if (node->free_pages < pages)
		fprintf(out,
			"; \"echo %u >/sys/devices/system/node/node%u/hugepages/hugepages-2048kB/"
			"nr_hugepages\" reserves enough",
			node->used_pages + pages, number);
	fputs(".\n", out);
}

static unsigned workers_on(const struct placement *placement, unsigned node)
{
	unsigned count = 0;
	for (unsigned i = 1; i < placement->core_count; i++)
		count += placement->topology->cpus[placement->cores[i]].node == node;
	return count;
}

// Workers on another node take their buffers and tables from that node, if it has pages.
static void write_worker_pages(
	const struct placement *placement, unsigned node, unsigned pages, FILE *out)
{
	const unsigned workers = workers_on(placement, node);
	if (node == placement->node || workers == 0 || !placement->topology->nodes[node].has_memory)
		return;
	const unsigned share = pages * workers / (placement->core_count - 1) + DRIVER_PAGES;
	fprintf(out,
		"# The workers on NUMA node %u keep their packets there if it has %u free pages.",
		node, share);
	write_reserve(placement, node, share, out);
}

static void write_driver_pages(
	const struct placement *placement, const struct placement_nic *nic, FILE *out)
{
	if (!nic->whole || nic->node < 0 || (unsigned)nic->node == placement->node ||
		(workers_on(placement, (unsigned)nic->node) > 0 &&
			placement->topology->nodes[nic->node].has_memory))
		return;
	fprintf(out, "# The DPDK driver of %s also needs %d free pages on NUMA node %d.", nic->name,
		DRIVER_PAGES, nic->node);
	if (placement->topology->nodes[nic->node].has_memory)
		write_reserve(placement, (unsigned)nic->node, DRIVER_PAGES, out);
	else
		fputs(" That node has no memory, so only \"hugepages = yes\" makes the relay use "
		      "hugepages.\n",
			out);
}

void placement_text_hugepages(const struct placement *placement, unsigned pages, FILE *out)
{
	if (!placement->topology->nodes[placement->node].has_memory) {
		fprintf(out,
			"# NUMA node %u of the main thread has no memory, so the relay gets no "
			"hugepages there.\n",
			placement->node);
		return;
	}
	fprintf(out,
		"# The relay uses hugepages, which are faster, if %u pages are free on NUMA node "
		"%u.",
		pages, placement->node);
	write_reserve(placement, placement->node, pages, out);
	for (unsigned node = 0; node < TOPOLOGY_NODES_MAX; node++)
		write_worker_pages(placement, node, pages, out);
	for (unsigned i = 0; i < placement->nic_count; i++)
		write_driver_pages(placement, &placement->nics[i], out);
}
