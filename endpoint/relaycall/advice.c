// SPDX-License-Identifier: BSD-3-Clause
// The sentences in which relaycall names its own commands and options, by reason code.
#include "endpoint/relaycall/run.h"

static const struct {
	const char *code, *sentence;
} advice[] = {
	{"RESUMABLE", "{cause}; run the same command again to resume"},
	{"IDENTITY_UPGRADED", "{what}: give your contacts the new card that relaycall id prints"},
	{"NO_RELAY", "{what}: set your relay once with relaycall id --relay ADDRESS[:PORT]"},
	{"NO_NEAREST_RELAY", "{what}: run relaycall netcheck"},
	{"UNKNOWN_CONTACT", "{what}: list your contacts with relaycall contacts"},
	{"UNKNOWN_RECIPIENT", "{what}: list your contacts with relaycall contacts, or give a "
			      "card, which begins with {scheme}"},
	{"NAME_NOT_LOOKED_UP", "{what}: look up the name's owner with relaycall name find"},
	{"UNKNOWN_STRANGER", "{what}: for a stranger, give the card, the fingerprint, or the "
			     "text \"unknown ...\" that relaycall showed"},
	{"NOT_BLOCKED", "{what}: see relaycall contacts blocked"},
	{"BAD_CARD", "{what}; `relaycall id` prints one"},
	{"OWN_CARD_STORED", "{what}; to replace it with the card of {name}, run: relaycall "
			    "contacts accept {name|shell} CARD"},
	{"CONTACT_CONFLICT",
		"{what}: that contact's card has the same {shared}; if {name} and "
		"{other} are one person, first run: relaycall contacts remove {name|shell}"},
	{"CONTACT_MOVED", "{what}: this card has the same identity, but names another place to "
			  "reach it. A card alone proves nothing:\n"
			  "only if {name} gave you this card, run relaycall contacts accept "
			  "{name|shell} CARD"},
	{"IDENTITY_CHANGED",
		"{what}: the identity differs from the one in your contacts.\n"
		"  noted  {noted}\n"
		"  shown  {shown}\n"
		"Either {name} has a new identity, or somebody is impersonating {name}. Ask "
		"{name} over another channel\n"
		"for the output of `relaycall id --fingerprint`. Only if it matches the line "
		"\"shown\", run:\n"
		"  relaycall contacts accept {name|shell} CARD"},
	{"REFUSED_CLASSICAL", "{what}: ask the sender to use send --post-quantum"},
	{"REFUSED_DOWNGRADE", "{what}: if the contact confirms using endpoint_transfer(3), run "
			      "relaycall contacts accept NAME CARD"},
	{"WRONG_RELAY_KEY", "{what} (if your own relay has a new key, ask its operator for it, and "
			    "run relaycall id --relay-key KEY)"},
	{"OWN_RELAY_KEY", "{what}: ask its operator for the current key, and run relaycall id "
			  "--relay-key KEY"},
	{"WRONG_EPOCH", "{what}: use --epoch {epoch}"},
	{"TOKEN_WANTED", "{what}: get tokens with relaycall token, and add --tokens FILE"},
	{"TOKEN_WANTED_TO_FORWARD", "{what}: get tokens with relaycall token, and add --tokens "
				    "FILE"},
	{"TOKEN_WANTED_BY_FAR_RELAY", "{what}: ask its operator for tokens, and add --tokens FILE"},
	{"NO_ROUTE_ALLOWED", "{cause}; the privacy setting \"relay\" allows no other route "
			     "(relaycall contacts privacy)"},
	{"NO_OWN_RELAY", "{what} (relaycall id --relay ADDRESS)"},
	{"HIDDEN_NEEDS_RELAY",
		"--hidden needs your own relay, but no relay is configured or its "
		"address cannot be found: set it once with relaycall id --relay ADDRESS[:PORT]"},
	{"HIDDEN_NEEDS_KEY", "--hidden: the contact's card does not contain the relay's key; ask "
			     "for a new card"},
	{"HIDDEN_LETTER",
		"--hidden does not apply to a letter, which may be sent again later: "
		"to hide all letters to this contact, run relaycall contacts privacy NAME hidden"},
	{"HIDDEN_TEXT_TOO_LONG", "a text with --hidden and --by-address is limited to {most} "
				 "bytes: leave out --by-address"},
	{"OWN_RELAY_TIMEOUT", "{what}; check it with relaycall netcheck"},
	{"CIRCUIT_OWN_DRAINING", "{what}; try again later, or add a second relay with relaycall "
				 "id --second-relay"},
	{"COVER_LISTENER_HAS_DEVICES", "{what}: leave out --cover, or remove the other devices"},
	{"SENT_UNCOVERED", "{what}: {cause}; an observer can see that you are sending (send "
			   "--cover always refuses to send without cover)"},
	{"NOT_SENT_UNCOVERED", "{what}: {cause}; to send without cover traffic, use --hidden "
			       "instead of --cover"},
	{"COVER_NO_LISTENER", "cover traffic needs \"relaycall listen --cover always\", which is "
			      "not running for this identity"},
	{"COVER_LISTENER_ENDED", "your relaycall listen has ended before a receipt arrived"},
	{"COVER_LISTENER_SILENT", "your relaycall listen cannot be reached"},
	{"COVER_NO_PATH", "your relaycall listen knows too few relays that forward boxes (cover "
			  "traffic messages), or does not know the contact's relay"},
	{"COVER_NO_FREE_BOX", "your relaycall listen had no free box (cover traffic message) for "
			      "the text before the timeout"},
	{"CALL_UNCOVERED",
		"{what}: the contact's program does not support --cover call, so an "
		"observer can see when this call is answered and when it ends; ask the contact "
		"to upgrade"},
	{"EXCLUSIVE_FLAGS", "give only one of --now, --later and --by-address"},
	{"BY_ADDRESS_NO_FILES", "{what}: leave out --by-address"},
	{"BY_ADDRESS_TOO_LONG", "a text of more than {most} bytes cannot be sent with "
				"--by-address"},
	{"MAY_BE_STORED", "{cause}; the letter may have reached the relay and is also still in "
			  "your outbox, so retry with relaycall mail, not with send"},
	{"CONTACT_ABSENT", "{what}: check that the contact runs relaycall listen"},
	{"DECLINED_FILES", "{what}: it accepts no files (its relaycall listen has no --dir)"},
	{"DECLINED_SIZE", "{what}: the file is larger than the contact's --limit allows"},
	{"DECLINED_OR_UNSAVED", "{what}: the contact's relaycall listen shows the reason"},
	{"UNSAVED_OR_DUPLICATE", "{what}: ask the contact what relaycall listen shows"},
	{"DOWNGRADE", "{what}: if the contact confirms using endpoint_transfer(3), run relaycall "
		      "contacts accept NAME CARD"},
	{"NO_FOLDER", "no folder is set for received files (--dir FOLDER)"},
	{"FETCH_NEEDS_FOLDER", "fetch it with relaycall mail --dir FOLDER"},
	{"OVER_LIMIT", "its size is more than --limit allows"},
	{"FOLDER_FULL", "the --dir folder has too little free space; free some space"},
	{"SHORT_TEXT_KEY_LOST", "{what}: if the text does not arrive, ask the sender to send it "
				"again without --by-address"},
	{"MAIL_NEEDS_OWN_RELAY", "{what}: see relaycall id --relay and --relay-key"},
	{"NO_PREKEYS", "{what}: the contact has to run relaycall listen, answer or mail once"},
	{"LETTER_OF_STRANGER", "{what}: --known accepts only stored contacts"},
	{"LETTERS_UNREADABLE",
		"{what}: they are junk, or their keys are lost or on another "
		"device; if you are missing a message, ask your contacts to send again "
		"(relaycall send --later)"},
	{"LETTER_EXPIRED", "{what}; see relaycall sent"},
	{"FORWARD_NEEDS_KEY", "{what}: ask for a card made with relaycall id --relay-key"},
	{"QUEUE_NO_FILES", "{what}: leave out --queue"},
	{"QUEUE_TEXT_TOO_LONG", "{what}: shorten it, or leave out --queue"},
	{"QUEUE_BAD_FLAGS", "{what}: leave out --now and --by-address, or leave out --queue"},
	{"QUEUE_NEEDS_CONTACT", "{what}: run relaycall contacts add NAME CARD"},
	{"QUEUE_BLOCKED", "{what}: run relaycall contacts unblock NAME"},
	{"QUEUE_UNTRIED", "{what}: if the text stays queued, send it without --queue while the "
			  "contact listens"},
	{"UNKNOWN_DEVICE", "{what}: relaycall devices lists the ids"},
	{"NO_IDENTITY", "{what}: run relaycall devices join with your card"},
	{"IDENTITY_IN_USE", "{what}: choose a new file with --identity, or remove them if they "
			    "are unused"},
	{"IDENTITY_COPIED",
		"{what}: if there is a copy, remove it, and use relaycall devices join"},
	{"JOIN_UNFINISHED", "{what}: run relaycall devices join again, or remove {file}"},
	{"JOIN_TIMEOUT", "{what}: run relaycall devices join again; the code stays the same"},
	{"JOIN_ON_FIRST_DEVICE", "{what}: run relaycall devices join on the new device"},
	{"NO_DEVICE_WAITS", "{what}: run relaycall devices join again on the new device, and use "
			    "the code that it shows"},
	{"NOT_FIRST_DEVICE", "{what}: use that device. If the first device is lost, run "
			     "relaycall devices remove first"},
	{"FIRST_DEVICE_AWAY", "{what}: fetch letters on that device, or run relaycall devices "
			      "remove first"},
	{"DEVICE_DISPLACED", "{what}: run relaycall devices join with your card, or "
			     "relaycall devices remove first to make this device the first again"},
	{"CARD_UNPROVEN", "{what}: ask {name} for the current card, and run relaycall "
			  "contacts accept"},
	{"IMPORT_OVER_IDENTITY", "{what}: choose a new file with --identity"},
	{"DEVICE_UNLISTED", "{what}: run relaycall devices join with your card"},
	{"NAME_UNSURE", "{what}: {cause}; the change may have been made, so repeat the command"},
	{"NAME_CARD_TOO_LONG", "{what}: set fewer or shorter relay addresses with relaycall id"},
	{"NAME_CARD_OUTDATED", "{what}: set fewer or shorter relay addresses with relaycall id"},
	{"NAME_EXPIRES", "{what}: run relaycall name claim {address|shell}"},
	{"LAN_OFF", "{what}: run relaycall lan on"},
	{"LAN_NO_CONTACTS", "{what}: add a contact with relaycall contacts add"},
	{"LAN_NO_DIRECT_CONTACTS", "{what}: see relaycall contacts"},
	{"LAN_CONTACT_ABSENT", "{what}: the contact must store your card, run relaycall lan on, "
			       "and then run relaycall listen or answer"},
	{"LAN_ONLY_CONTACT", "{what}: run relaycall lan on and keep the contact's privacy "
			     "setting \"direct\", or ask for a card with a relay"},
	{"LAN_NO_LETTERS", "{what}: leave out --later and --queue, and send while the contact "
			   "listens on this network"},
	{"LOAN_NEEDS_LAN", "{what}: run relaycall lan on, and leave out --no-lan, --relay-only "
			   "and --cover"},
	{"LOAN_NEEDS_KEY", "{what}: run relaycall id --relay HOST --relay-key KEY"},
	{"CALLEE_ABSENT", "{what}: it may not be running relaycall answer"},
	{"CALL_CROSSED", "you are already talking to the contact in another relaycall process"},
	{"UNKNOWN_ROOM", "{what}: list your rooms with relaycall room, or fetch invitations with "
			 "relaycall mail"},
	{"ROOM_NOT_NEAREST", "{what}: hidden members need the nearest relay's key, which you can "
			     "set with relaycall id --relay-key"},
	{"ROOM_EXPOSED", "{what}; --hidden avoids that"},
};

int run_add_advice(struct br *br)
{
	int code = BR_OK;

	for (size_t i = 0; code == BR_OK && i < sizeof(advice) / sizeof(advice[0]); i++)
		code = br_reword(br, advice[i].code, advice[i].sentence);
	return code;
}
