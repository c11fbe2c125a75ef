// SPDX-License-Identifier: BSD-3-Clause
// `relayctl setup --replace` on machines that a system test cannot make.
#include "controlplane/relayctl/setup/setup.h"
#include "tests/unit/fixtures/machine_facts.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

// Returns the new text of a file. The caller frees it.
static char *replace(const char *old)
{
	char file[32];
	const int fd = memfd_create("relay.conf", MFD_CLOEXEC);
	const struct relayctl_options options = {.replace = true};
	struct setup setup = {
		.options = &options, .file = file, .machine = machine, .named.any = {true, true}};

	assert_int_equal(write(fd, old, strlen(old)), strlen(old));
	snprintf(file, sizeof(file), "/proc/self/fd/%d", fd);
	assert_int_equal(relayctl_setup_keep(&setup), RELAYCTL_OK);
	relayctl_setup_fit(&setup);
	assert_int_equal(relayctl_setup_compose(&setup), RELAYCTL_OK);
	warnings_clear(&setup.warnings);
	config_free(setup.old);
	draft_free(&setup.before);
	draft_free(&setup.kept);
	draft_free(&setup.refused);
	close(fd);
	return setup.text;
}

static unsigned count(const char *text, const char *part)
{
	unsigned found = 0;
	for (; (text = strstr(text, part)) != NULL; text++)
		found++;
	return found;
}

static void the_hint_about_a_spare_nic_stands_once(void **state)
{
	(void)state;
	machine_add("eth0", "");
	strcpy(machine_add("eth1", "")->bus, "0000:01:00.1");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.iommu = true;
	char *first = replace("[dataplane]\n#port = pci:0000:02:00.0\n");
	char *second = replace(first);
	assert_int_equal(count(second, "eth1 has no address"), 1);
	assert_int_equal(count(second, "0000:01:00.1"), 2);
	machine_add_address("10.1.1.1", "eth1", "eth0");
	char *third = replace(second);
	assert_int_equal(count(third, "0000:01:00.1"), 0);
	assert_int_equal(count(third, "#port = pci:0000:02:00.0"), 1); // the operator's own line
	free(first);
	free(second);
	free(third);
}

static void a_bond_moves_from_af_packet_to_its_members_and_stays(void **state)
{
	(void)state;
	struct machine_interface *members = machine_add_bond(BOND_MODE_8023AD);
	machine_add_address("185.1.1.1", "bond0", "bond0");
	members[0].facts.mtu = 9000;
	char *first = replace("");
	assert_int_equal(count(first, "\nport = af_packet:bond0\n"), 1);
	members[0].facts.mtu = 1500;
	char *second = replace(first);
	assert_int_equal(count(second, "af_packet"), 0);
	assert_int_equal(count(second, "\nport = af_xdp:eth"), 2);
	char *third = replace(second);
	assert_string_equal(third, second);
	free(first);
	free(second);
	free(third);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(the_hint_about_a_spare_nic_stands_once, machine_begin),
		cmocka_unit_test_setup(
			a_bond_moves_from_af_packet_to_its_members_and_stays, machine_begin),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
