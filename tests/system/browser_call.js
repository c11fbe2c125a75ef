// SPDX-License-Identifier: BSD-3-Clause
// browser.py runs it in a page: two connections speak through the relay by this server.
async (server, messages) => {
	const how = {iceServers: [server], iceTransportPolicy: "relay"};
	const [one, other] = [new RTCPeerConnection(how), new RTCPeerConnection(how)];
	const errors = [];
	let open = 0, received = 0;
	const state = () => `${one.connectionState}, ${open} ends open, ${received} messages back`;
	for (const [from, to] of [[one, other], [other, one]]) {
		from.onicecandidate = event => event.candidate && to.addIceCandidate(event.candidate);
		from.onicecandidateerror = event => errors.push(`${event.errorCode} ${event.errorText}`);
	}
	const result = new Promise((resolve, reject) => {
		setTimeout(() => reject(new Error(`no call within 15 s: ${errors.join("; ") || state()}`)), 15000);
		// Both ends are open and have their handlers before the first message.
		const [channel, echo] = [one, other].map(end => end.createDataChannel("test", {negotiated: true, id: 0}));
		echo.onmessage = event => echo.send(event.data);
		channel.onopen = echo.onopen = () => {
			if (++open === 2) for (let i = 0; i < messages; i++) channel.send(`message ${i}`);
		};
		channel.onmessage = event => {
			if (event.data !== `message ${received}`) reject(new Error(`got ${event.data}`));
			if (++received === messages) resolve();
		};
	});
	await one.setLocalDescription(await one.createOffer());
	await other.setRemoteDescription(one.localDescription);
	await other.setLocalDescription(await other.createAnswer());
	await one.setRemoteDescription(other.localDescription);
	try {
		await result;
		const candidates = [...(await one.getStats()).values()].filter(s => s.type === "local-candidate");
		return {received, ways: [...new Set(candidates.map(c => c.relayProtocol))]};
	} finally {
		one.close();
		other.close();
	}
}
