// SPDX-License-Identifier: BSD-3-Clause
// The rules for records of docs/protocol/client-formats.md. The desktop is the first device, and lists a phone
// and a stolen laptop. The relay shows the contact any record that exists, in any order, or none.
// The recovery code stands to the desktop as the desktop stands to the laptop. -DWITHOUT=N leaves rule N out.
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define PHONE 1
#define LAPTOP 2
#define RECORDS 5

// The desktop's link has `term`, and lists the laptop in term 0. heir: the signer of a second link,
// which has `heir_term`. is_safe: the card has keys that the thief lacks.
typedef Record { bool foreign; bool by_thief; bool is_safe; bit heir_term; byte term; byte heir; byte number }
Record made[RECORDS];
byte count = 1; // the contact has pinned record 0
byte held, held_term, newest, term, phone_term;
bit heir_term;
bool has_heard, has_taken_over;

inline publish(f, t, s, m, h, e, n) {
	made[count].foreign = f; made[count].by_thief = t; made[count].is_safe = s;
	made[count].term = m; made[count].heir = h; made[count].heir_term = e; made[count].number = n;
	count++
}

#define TERM(r) (WITHOUT != 8 && made[r].heir == PHONE && made[r].heir_term && held_term == 1 -> 1 : made[r].term)
#define RANK(r) ((WITHOUT != 3) * 100 * TERM(r) + (WITHOUT != 4) * 20 * made[r].heir + \
	10 * made[r].heir_term + (WITHOUT != 5) * made[r].number)
#define ARE_RIVALS(r) (WITHOUT != 6 && TERM(r) == held_term && made[r].heir + made[held].heir == PHONE + LAPTOP && \
	(made[r].heir_term || made[held].heir_term))
#define IS_HIGHER(r) (ARE_RIVALS(r) -> !made[held].heir_term : RANK(r) > RANK(held))
#define IS_LISTED(r) (made[r].heir != LAPTOP || made[r].term != 1)
#define IS_RETIRED(r) (made[held].is_safe && !made[r].is_safe && !made[r].by_thief)
#define ACCEPTS(r) ((WITHOUT == 1 || !made[r].foreign) && (WITHOUT == 2 || IS_LISTED(r)) && \
	(WITHOUT == 7 || !IS_RETIRED(r)) && IS_HIGHER(r))

active proctype desktop() {
end:	do
	:: atomic { count < RECORDS && !has_taken_over -> // a move, or the laptop's removal
		if :: term = 1 :: skip fi;
		newest = count; publish(false, false, term, term, 0, 0, count) }
	:: atomic { count < RECORDS && term == 1 -> publish(false, false, false, 0, 0, 0, count) } // its backup
	:: atomic { count < RECORDS && has_heard -> publish(false, false, false, 2, 0, 0, count) } // which exports
	od
}

active proctype phone() {
end:	do
	:: atomic { count < RECORDS -> // a takeover, whose number is 1; then moves, or the laptop's removal
		byte number = (has_taken_over -> count : 1);
		if :: has_taken_over -> heir_term = 1 :: skip fi;
		if // after a long absence, it has missed the removal, and keeps no other device
		:: !has_taken_over && held_term == 1 -> heir_term = 1
		:: !has_taken_over -> phone_term = term
		:: else
		fi;
		has_taken_over = true;
		newest = count; publish(false, false, term || heir_term, phone_term, PHONE, heir_term, number) }
	od
}

active proctype thief() {
end:	do
	:: atomic { count < RECORDS -> publish(true, true, false, 2, 0, 0, 9) } // a new signing key
	:: atomic { count < RECORDS -> publish(false, true, false, 0, LAPTOP, 0, 9) }
	:: atomic { count < RECORDS -> publish(false, true, false, term, LAPTOP, 1, 9) }
	od
}

active proctype relay_and_contact() {
	byte shown;
end:	do
	:: atomic {
		do :: shown + 1 < count -> shown++ :: break od;
		// The phone cannot undo a thief's removal that came first. The desktop can.
		has_heard = has_heard || (made[shown].is_safe &&
			(made[shown].term == 1 || !made[held].by_thief || !made[held].heir_term));
		if :: ACCEPTS(shown) -> held_term = TERM(shown); held = shown :: else fi;
		// After a removal, the contact never goes back, and it follows the owner's newest record.
		assert(!has_heard || made[held].is_safe);
		assert(!has_heard || shown != newest || held == newest);
		shown = 0
	}
	od
}
