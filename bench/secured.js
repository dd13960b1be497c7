/**
 * Measures what security costs in each server: puts and gets of a user among a hundred users with a thousand
 * permissions, the same over TLS, and gets while a thousand clients per second log in.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generate, startGenerator } from './generators.js';
import { median, rowOf, withServer } from './measure.js';
import { createUsers, password } from './users.js';

const load = { clients: 100, connections: 10, warmup: 1 };
const rounds = 3;
const getsPerSecond = 2000;
const loginsPerSecond = 1000;

const wishes = {
  'put, users / no users': { above: 0.9 },
  'get, users / no users': { above: 0.9 },
  'put over TLS, per second': { atLeast: 1.5 },
  'get over TLS, per second': { atLeast: 1.5 },
  'get p99, logins / no logins': { below: 3 },
};

export async function measureSecured({ quick }) {
  const seconds = quick ? 1 : 5;
  const found = {};
  for (const kind of ['etcd', 'quorate']) {
    console.log(`users, logins and TLS: ${kind}`);
    try {
      found[kind] = { ...(await withUsers(kind, seconds)), ...(await overTls(kind, seconds)) };
    } catch (error) {
      found[kind] = { failure: `${kind}: ${error.message}` };
    }
  }
  const failure = found.etcd.failure ?? found.quorate.failure;
  return Object.keys({ ...found.etcd, ...found.quorate })
    .filter((figure) => figure !== 'failure')
    .map((figure) => {
      const [etcd, quorate] = [found.etcd[figure], found.quorate[figure]];
      const generator = figure.includes('TLS') ? 'go' : 'own';
      return rowOf({
        work: figure,
        generator,
        figure: '',
        etcd,
        quorate,
        wish: wishes[figure],
        ...(failure && { failure }),
      });
    });
}

function withUsers(kind, seconds) {
  return withServer(kind, async (server) => {
    const users = await createUsers(server);
    const rates = { put: { open: [], guarded: [] }, get: { open: [], guarded: [] } };
    const measure = async (guard, token = '') => {
      for (const work of ['put', 'get']) {
        const flags = { ...load, work, seconds, ...(token && { token }) };
        rates[work][guard].push((await generate('own', server, flags)).rate);
      }
    };
    let token = '';
    // In turns, because a server slows down as its data grows, and so may the machine.
    for (let round = 0; round < rounds; round++) {
      if (round > 0) await users.disable();
      await measure('open');
      token = await users.enable();
      await measure('guarded', token);
    }
    users.close();
    const { put, get } = rates;
    return {
      'put with users, per second': median(put.guarded),
      'put, users / no users': median(put.guarded) / median(put.open),
      'get with users, per second': median(get.guarded),
      'get, users / no users': median(get.guarded) / median(get.open),
      ...(await underLogins(server, token, seconds)),
    };
  });
}

async function underLogins(server, token, seconds) {
  const gets = { ...load, work: 'get', pace: getsPerSecond, seconds, token };
  const alone = await generate('own', server, gets);
  const figures = { 'get p99 ms, no logins': alone.p99Ms };
  const logins = { ...load, work: 'login', pace: loginsPerSecond, seconds: seconds + 2, warmup: 0, password };
  const flood = startGenerator('own', server, logins);
  // Most of these logins are refused or time out, because no machine can check as many passwords.
  const ended = flood.result.catch(() => {});
  // A server that answers no gets meanwhile has no figure.
  const during = await generate('own', server, gets).catch(() => undefined);
  flood.kill();
  await ended;
  if (during === undefined) return figures;
  return {
    ...figures,
    'get p99 ms, 1,000 logins a second': during.p99Ms,
    'get p99, logins / no logins': during.p99Ms / alone.p99Ms,
  };
}

async function overTls(kind, seconds) {
  const { selfSigned } = await import('../dist/net/tls/certificate.js');
  const dir = mkdtempSync(join(tmpdir(), 'quorate-bench-tls-'));
  const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 86_400_000) };
  const authority = selfSigned({ commonName: 'bench', isCa: true, ...validity });
  const issued = authority.issue({ hosts: ['127.0.0.1'], ...validity });
  const [ca, cert, key] = ['ca.crt', 'server.crt', 'server.key'].map((name) => join(dir, name));
  writeFileSync(ca, authority.cert);
  writeFileSync(cert, issued.cert);
  writeFileSync(key, issued.key);
  try {
    const options = { tls: { cert, key }, ready: (port) => isOpen(port) };
    return await withServer(
      kind,
      async (server) => {
        const rate = async (work) => (await generate('go', server, { ...load, work, seconds, ca })).rate;
        return { 'put over TLS, per second': await rate('put'), 'get over TLS, per second': await rate('get') };
      },
      options,
    );
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Whether the server accepts connections. A first call then waits until it serves. */
function isOpen(port) {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
    socket.on('connect', () => socket.destroy());
  });
}
