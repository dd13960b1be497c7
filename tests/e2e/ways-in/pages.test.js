// Proves: in a real browser, a page of another site can neither read nor delete keys through any program, also after
// DNS rebinding, unless `--cors` names it. The peer port serves no page.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { startMember as embed } from '../../../dist/host/embed.js';
import { openBrowser } from '../../harness/browser.js';
import { startMember } from '../../harness/member.js';
import { startProxy } from './servers.js';

const site = 'other.test';
const browser = await openBrowser([site, 'third.test']);
after(() => browser.close());
const pages = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end()).listen(
  0,
  '127.0.0.1',
);
await once(pages, 'listening');
after(() => pages.close());
const pagePort = pages.address().port;

const post = async (port, path, body) =>
  (await fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();

/** Runs in the page. Returns the kinds of request whose responses it could read. */
async function tryRequests(host) {
  const body = JSON.stringify({ key: btoa('a') });
  const read = (path, options) =>
    fetch(`http://${host}${path}`, options).then(
      ({ ok }) => ok,
      () => false,
    );
  const results = {
    json: await read('/v3/kv/range', { method: 'POST', body }),
    socket: await new Promise((resolve) => {
      const socket = new WebSocket(`ws://${host}/v3/kv/range`);
      socket.onopen = () => resolve(true);
      socket.onclose = () => resolve(false);
    }),
    v2: await read('/v2/keys/'),
    metrics: await read('/metrics'),
    members: await read('/members'),
  };
  await read('/v3/kv/deleterange', { method: 'POST', mode: 'no-cors', body });
  return Object.keys(results).filter((kind) => results[kind]);
}

/** Returns what a page of `pageHost` can do at `host`. `keysPort` leads to the same cluster. */
async function abilitiesOf(pageHost, host, keysPort) {
  await post(keysPort, 'kv/put', { key: btoa('a') });
  const page = await browser.newPage();
  // After DNS rebinding, a page has the member's own origin. The member's error page stands in for it.
  await page.goto(`http://${pageHost}/page`);
  const abilities = await page.evaluate(tryRequests, host);
  await page.close();
  const { kvs } = await post(keysPort, 'kv/range', { key: btoa('a') });
  return kvs === undefined ? [...abilities, 'delete'] : abilities;
}

const programs = {
  member: { all: ['json', 'socket', 'v2', 'metrics', 'delete'] },
  gateway: { all: ['json', 'socket', 'v2', 'metrics', 'delete'] },
  'grpc-proxy': { all: ['json', 'socket', 'metrics', 'delete'], hasOwnFlag: true },
  'v2 proxy': { all: ['json', 'v2', 'delete'], hasOwnFlag: true },
};

for (const [program, { all, hasOwnFlag }] of Object.entries(programs))
  for (const cors of [undefined, `http://${site}:${pagePort}`])
    test(`the ${program} ${cors === undefined ? 'by default' : 'with --cors'}`, async (t) => {
      const flags = cors === undefined ? [] : [`--cors=${cors}`];
      const member = await startMember(t, { flags: ['--enable-v2', ...(hasOwnFlag ? [] : flags)] });
      const port = program === 'member' ? member.port : await startProxy(t, program, member, hasOwnFlag ? flags : []);
      const from = (pageHost, host = `127.0.0.1:${port}`) => abilitiesOf(pageHost, host, member.port);
      deepEqual(await from(`${site}:${pagePort}`), cors === undefined ? [] : all);
      deepEqual(await from(`localhost:${pagePort}`), cors === undefined ? all : []);
      deepEqual(await from(`third.test:${pagePort}`), []);
      deepEqual(await from(`${site}:${port}`, `${site}:${port}`), []);
    });

test('the metrics port serves no other site, and the peer port no page at all', async (t) => {
  const member = await startMember(t);
  const atOwnOrigin = (host) => abilitiesOf(host, host, member.port);
  deepEqual(await atOwnOrigin(`${site}:${member.metricsPort}`), []);
  deepEqual(await atOwnOrigin(`localhost:${member.metricsPort}`), ['metrics']);
  for (const name of [site, 'localhost']) deepEqual(await atOwnOrigin(`${name}:${member.peerPort}`), []);
  equal((await fetch(`${member.peerUrl}/members`)).status, 200);
});

test('an embedded member serves the sites that its option names', async (t) => {
  for (const cors of [undefined, [`http://${site}:${pagePort}`]]) {
    const member = await embed({ cors });
    t.after(() => member.close());
    const { host, port } = new URL(member.clientUrl);
    deepEqual(
      await abilitiesOf(`${site}:${pagePort}`, host, port),
      cors ? ['json', 'socket', 'metrics', 'delete'] : [],
    );
  }
  await rejects(embed({ cors: [site] }), /cannot use cors: it must be "\*" or an origin/);
});
