// SPDX-License-Identifier: BSD-3-Clause
// The rules for records of docs/accounts.md. The desk is the first device, and lists a phone and a
// stolen laptop. The relay shows the contact any record that exists, in any order, or none.
// -DWITHOUT=N leaves rule N out.
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define PHONE 1
#define LAPTOP 2
#define RECORDS 5

// The desk's link has `term`, and lists the laptop in term 0. heir: the signer of a second link.
typedef Record { bool foreign; bool by_thief; byte term; byte heir; byte number }
Record made[RECORDS];
byte count = 1; // the contact has pinned record 0
byte held, newest, term;
bool has_heard, has_taken_over;

inline publish(f, t, m, h, n) {
	made[count].foreign = f; made[count].by_thief = t;
	made[count].term = m; made[count].heir = h; made[count].number = n;
	count++
}

#define RANK(r) ((WITHOUT != 3) * 100 * made[r].term + (WITHOUT != 4) * 10 * made[r].heir + (WITHOUT != 5) * made[r].number)
#define IS_LISTED(r) (made[r].heir != LAPTOP || made[r].term == 0)
#define ACCEPTS(r) ((WITHOUT == 1 || !made[r].foreign) && (WITHOUT == 2 || IS_LISTED(r)) && RANK(r) > RANK(held))

active proctype desk() {
end:	do
	:: atomic { count < RECORDS && !has_taken_over -> // a move, or the laptop's removal
		if :: term = 1 :: skip fi;
		newest = count; publish(false, false, term, 0, count) }
	:: atomic { count < RECORDS && term == 1 -> publish(false, false, 0, 0, count) } // its backup
	od
}

active proctype phone() {
end:	do
	:: atomic { count < RECORDS -> // its first number is 1
		byte number = (has_taken_over -> count : 1);
		has_taken_over = true;
		newest = count; publish(false, false, term, PHONE, number) }
	od
}

active proctype thief() {
end:	do
	:: atomic { count < RECORDS -> publish(true, true, 2, 0, 9) } // a new signing key
	:: atomic { count < RECORDS -> publish(false, true, 0, LAPTOP, 9) }
	:: atomic { count < RECORDS -> publish(false, true, term, LAPTOP, 9) }
	od
}

active proctype relay_and_contact() {
	byte shown;
end:	do
	:: atomic {
		do :: shown + 1 < count -> shown++ :: break od;
		if :: ACCEPTS(shown) -> held = shown :: else fi;
		has_heard = has_heard || (!made[shown].by_thief && made[shown].term == 1);
		// After a removal, the contact never goes back, and it follows the owner's newest record.
		assert(!has_heard || (!made[held].by_thief && made[held].term == 1));
		assert(!has_heard || shown != newest || held == newest);
		shown = 0
	}
	od
}
