// SPDX-License-Identifier: BSD-3-Clause
// browser.py runs it in a page: two connections speak through the relay by this server.
async (server, messages) => {
	const how = {iceServers: [server], iceTransportPolicy: "relay"};
	const [one, other] = [new RTCPeerConnection(how), new RTCPeerConnection(how)];
	const errors = [];
	for (const [from, to] of [[one, other], [other, one]]) {
		from.onicecandidate = event => event.candidate && to.addIceCandidate(event.candidate);
		from.onicecandidateerror = event => errors.push(`${event.errorCode} ${event.errorText}`);
	}
	const result = new Promise((resolve, reject) => {
		setTimeout(() => reject(new Error(`no call within 15 s: ${errors.join("; ") || one.iceConnectionState}`)), 15000);
		const channel = one.createDataChannel("test");
		let received = 0;
		other.ondatachannel = ({channel: echo}) => { echo.onmessage = event => echo.send(event.data); };
		channel.onopen = () => { for (let i = 0; i < messages; i++) channel.send(`message ${i}`); };
		channel.onmessage = event => {
			if (event.data !== `message ${received}`) reject(new Error(`got ${event.data}`));
			if (++received === messages) resolve(received);
		};
	});
	await one.setLocalDescription(await one.createOffer());
	await other.setRemoteDescription(one.localDescription);
	await other.setLocalDescription(await other.createAnswer());
	await one.setRemoteDescription(other.localDescription);
	try {
		const received = await result;
		const candidates = [...(await one.getStats()).values()].filter(s => s.type === "local-candidate");
		return {received, ways: [...new Set(candidates.map(c => c.relayProtocol))]};
	} finally {
		one.close();
		other.close();
	}
}
