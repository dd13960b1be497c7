/**
 * Watches through the gateway while a server is stopped, killed and started again. The client continues from the
 * revision after the last event, and must get each event once.
 */
import { deepEqual } from 'node:assert/strict';
import { request } from 'node:http';
import { ask } from './client.js';

const key = Buffer.from('restart').toString('base64');
const putsPerLife = 50;
const signals = ['SIGTERM', 'SIGKILL', 'SIGTERM'];

export async function watchAcrossRestarts(server) {
  const seen = [];
  const written = [];
  for (const signal of [undefined, ...signals]) {
    if (signal !== undefined) await server.restart(signal);
    const watch = follow(server.port, seen, (written[0] ?? 0) === 0 ? undefined : seen.at(-1) + 1);
    await watch.created;
    for (let i = 0; i < putsPerLife; i++) {
      const body = Buffer.from(JSON.stringify({ key, value: key }));
      const { body: response } = await ask(server.port, { path: '/v3/kv/put', pieces: [body] });
      written.push(Number(JSON.parse(response).header.revision));
      // Some events are left to the next watch.
      if (i === putsPerLife - 10 && signal !== signals.at(-1)) await watch.stop(written.at(-1));
    }
    if (signal === signals.at(-1)) await watch.stop(written.at(-1));
  }
  deepEqual(seen, written);
  return written.length;
}

/** `seen` gets the revision of each event. */
function follow(port, seen, startRevision) {
  const outgoing = request({ method: 'POST', host: '127.0.0.1', port, path: '/v3/watch' });
  outgoing.end(JSON.stringify({ create_request: { key, start_revision: startRevision } }));
  outgoing.on('error', () => {});
  let wake = () => {};
  const created = new Promise((resolve) => {
    outgoing.on('response', (response) => {
      let rest = '';
      response.setEncoding('utf8');
      response.on('error', () => {});
      response.on('data', (text) => {
        const lines = (rest + text).split('\n');
        rest = lines.pop();
        for (const line of lines)
          for (const { kv } of JSON.parse(line).result.events ?? []) seen.push(Number(kv.mod_revision));
        resolve();
        wake();
      });
    });
  });
  const stop = async (revision) => {
    while ((seen.at(-1) ?? 0) < revision) await new Promise((resolve) => (wake = resolve));
    outgoing.destroy();
  };
  return { created, stop };
}
