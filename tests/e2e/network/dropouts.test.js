// Proves: like etcd's, a member's listener keeps a silent connection through a dropout that Node's own TCP keepalive would not outlast.
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { defer } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const setLoopback = (state) => outputOf(['ip', 'link', 'set', 'lo', state]);

/** Opens a watch through the JSON gateway. The socket sends no probes of its own. */
async function openWatch(t, url) {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').setEncoding('utf8');
  defer(t, () => void socket.destroy());
  const body = JSON.stringify({ create_request: { key: btoa('a') } });
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  for (let text = ''; !text.includes('"created"'); ) text += (await once(socket, 'data'))[0];
  return socket;
}

test('a watch outlasts a dropout of 32 s', { timeout: 120_000 }, async (t) => {
  await setLoopback('up');
  const members = await Promise.all(['etcd', 'quorate'].map((program) => startMember(t, { program })));
  const watches = await Promise.all(members.map(({ url }) => openWatch(t, url)));
  await sleep(1000);
  await setLoopback('down');
  await sleep(32_000);
  await setLoopback('up');
  for (const [i, member] of members.entries()) {
    const events = [];
    watches[i].on('data', (text) => events.push(text));
    await member.connect().put('a', '1');
    await waitFor(`the event from ${member.program}`, () => events.join('').includes('"events"'), 10_000);
  }
});
