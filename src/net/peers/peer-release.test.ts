// Proves: a member that connects to a peer of a release before 0.8.0 says so, and says nothing about newer ones or etcd.
import { deepEqual } from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { a, b, badPeer, closeAll, Place, until } from '../fixtures/peers.js';

afterEach(closeAll);

/** A peer that accepts streams, and names its program if it has the route. */
async function peerThatRuns(program: string | undefined) {
  const body = program === undefined ? '' : JSON.stringify({ program });
  const status = program === undefined ? '404 Not Found' : '200 OK';
  const state = { hasResponded: false };
  const { url } = await badPeer((socket) =>
    socket.once('data', (request: Buffer) => {
      if (!request.includes('/quorate/member'))
        return socket.write('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n');
      // The member closes the connection once it has read the response.
      socket.once('end', () => Object.assign(state, { hasResponded: true }));
      return socket.write(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    }),
  );
  return { url, state };
}

for (const [program, expected] of [
  ['quorate 0.7.0', ['0.7.0']],
  ['quorate 0.2.0', ['0.2.0']],
  ['quorate 0.8.0', []],
  ['quorate 0.10.0', []],
  [undefined, []],
] as const) {
  test(`a peer that runs ${program ?? 'etcd'} is ${expected.length > 0 ? '' : 'not '}reported`, async () => {
    const [member, peer] = [new Place(a), await peerThatRuns(program)];
    (await member.start()).add(b, [peer.url]);
    await until(() => peer.state.hasResponded, 'the response');
    const reports = member.log.lines.filter(({ msg }) => msg.includes('too old'));
    deepEqual(
      reports.map(({ fields }) => fields['remote-peer-release']),
      expected,
    );
  });
}
