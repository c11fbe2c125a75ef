// SPDX-License-Identifier: BSD-3-Clause
// Two connections call each other through the relay, in a page or in Node. Each end sends five messages a second, and never
// repeats one. `report` gets the number of messages that each end has received, and the states of both ends.
async (Connection, server, report) => {
	const ends = [0, 1].map(() => new Connection({iceServers: [server], iceTransportPolicy: "relay"}));
	const received = [0, 0], errors = new Set();
	const tell = () => report({received, state: [...ends.map(end => end.connectionState), ...errors].join(", ")});
	const use = (channel, side) => {
		channel.onmessage = () => received[side]++;
		setInterval(() => {
			try {
				if (channel.readyState === "open") channel.send("voice");
			} catch (error) {
				errors.add(error.message);
			}
		}, 200);
	};
	const gathered = async end => {
		while (end.iceGatheringState !== "complete") await new Promise(resolve => setTimeout(resolve, 50));
		return end.localDescription;
	};
	for (const end of ends) end.onicecandidateerror = event => errors.add(`${event.errorCode} ${event.errorText}`);
	setInterval(tell, 200);
	tell();

	const [one, other] = ends;
	use(one.createDataChannel("talk", {ordered: false, maxRetransmits: 0}), 0);
	other.ondatachannel = event => use(event.channel, 1);
	await one.setLocalDescription(await one.createOffer());
	await other.setRemoteDescription(await gathered(one));
	await other.setLocalDescription(await other.createAnswer());
	await one.setRemoteDescription(await gathered(other));
}
