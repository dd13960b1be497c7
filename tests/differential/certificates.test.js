// Proves: of thousands of generated chains, Quorate accepts those that Go accepts and no other, from clients and from
// servers. In handshakes, a refused side gets etcd's alert and no data. CERTIFICATE_SEED and CERTIFICATE_COUNT choose the
// random chains.
import { deepEqual, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { silentLogger } from '../../dist/base/logger.js';
import { selfSigned } from '../../dist/net/tls/certificate.js';
import { checkChain } from '../../dist/net/tls/certificate-rules.js';
import { Handshakes } from '../../dist/net/tls/handshakes.js';
import { SecureDialing } from '../../dist/net/tls/secure-dialing.js';
import { connectSecurely } from '../../dist/net/tls/secure-socket.js';
import { parseCertificate } from '../../dist/net/tls/x509/parse.js';
import { writePem } from '../../dist/net/tls/x509/pem.js';
import { CertificatePool } from '../../dist/net/tls/x509/verify.js';
import { goProgram } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';

const host = 'member.etcd.test';
const versions = { 'TLS 1.2': 0x0303, 'TLS 1.3': 0x0304 };
const own = selfSigned({ commonName: 'own', notBefore: new Date('2020-01-01'), notAfter: new Date('2120-01-01') });

const { CERTIFICATE_SEED: seed = '1', CERTIFICATE_COUNT: count = '500' } = process.env;
const scope = { after };
const dir = tempDir(scope);
const go = spawn(goProgram('certificates'), ['-dir', dir, '-seed', seed, '-count', count], {
  stdio: ['pipe', 'pipe', 'inherit'],
});
defer(scope, () => go.stdin.end());
const lines = createInterface({ input: go.stdout })[Symbol.asyncIterator]();
const answer = async () => JSON.parse((await lines.next()).value);
const ask = (request) => {
  go.stdin.write(`${JSON.stringify(request)}\n`);
  return answer();
};
const cases = (await answer()).map((each, index) => ({ ...each, index }));

const bytesOf = (list) => list.map((base64) => Buffer.from(base64, 'base64'));
const pemOf = (list) =>
  bytesOf(list)
    .map((bytes) => writePem({ label: 'CERTIFICATE', bytes }))
    .join('');

function verdictOn({ trusted, presented }, rules) {
  let pool;
  try {
    pool = new CertificatePool(bytesOf(trusted).map(parseCertificate));
  } catch ({ message }) {
    return { ok: false, error: message };
  }
  return checkChain(bytesOf(presented), { trusted: pool, isAllowed: () => true, ...rules });
}

for (const [role, field, rules] of [
  ['client', 'asClient', {}],
  ['server', 'asServer', { host }],
]) {
  test(`the chain of a ${role} gets the verdict of crypto/x509`, (t) => {
    const differences = [];
    for (const each of cases) {
      const { ok: isAccepted, error = '', leaf } = verdictOn(each, rules);
      // Go notices such a key only in the handshake.
      if (error.includes('certificate cannot be used')) continue;
      // Go 1.27 accepts a name with a value that is not a string. Go 1.26, which builds etcd's releases, does not.
      if (each.name.startsWith('a changed byte') && error.endsWith('RDNSequence: invalid attribute value')) continue;
      if (isAccepted !== (each[field] === '')) differences.push(`${each.name}: Go "${each[field]}", we "${error}"`);
      else if (isAccepted && leaf.subject.commonName !== each.commonName)
        differences.push(`${each.name}: another user`);
    }
    const accepted = cases.filter((each) => each[field] === '').length;
    t.diagnostic(`seed ${seed}: ${cases.length} chains, of which Go accepts ${accepted}`);
    deepEqual(differences, []);
    ok(accepted > cases.length / 5 && accepted < cases.length * 0.8, 'both verdicts are common');
  });
}

/** Go connects to our listener. Returns what Go has seen, and what we have logged. */
async function ourServer(tls, request) {
  let handshakes;
  const ended = new Promise((resolve) => {
    handshakes = new Handshakes(
      tls,
      { timeoutMs: 60_000, checksAddresses: false },
      { secured: (socket) => resolve(void socket.end('hello').resume()), failed: ({ error }) => resolve(error) },
    );
  });
  if (handshakes === undefined) return ended.catch(({ message }) => ({ error: message, received: '', isUnread: true }));
  const server = createServer((socket) => handshakes.begin(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const seen = await ask({ ...request, address: `127.0.0.1:${server.address().port}` });
  server.close();
  return { ...seen, reason: await ended };
}

function weVerifyClient({ index, trusted, revoked }, version) {
  const tls = { cert: own.cert, key: own.key, ca: pemOf(trusted), crl: revoked ? bytesOf([revoked])[0] : undefined };
  return ourServer(tls, { case: index, version, role: 'client' });
}

/** We connect to Go, and write before the handshake has begun. */
async function weVerifyServer({ index, trusted }, version) {
  let dialing;
  try {
    dialing = new SecureDialing({ ca: pemOf(trusted) }, silentLogger);
  } catch ({ message }) {
    return { error: message, received: '', isUnread: true };
  }
  const port = Number((await ask({ case: index, version, role: 'server' })).split(':')[1]);
  const socket = connectSecurely({ host: '127.0.0.1', port, ...dialing.to(host) });
  const ended = once(socket.end('hello').resume(), 'close').then(
    () => undefined,
    ({ message }) => message,
  );
  return { ...(await answer()), reason: await ended };
}

/** OpenSSL ends these handshakes before we see the certificate. `docs/reference/compatibility.md` lists them. */
const refusedByOpenSsl = {
  'client, TLS 1.2': /leaf: P-224$/,
  'server, TLS 1.2':
    /leaf: (P-224|an empty usage|only the usage of an authority|usage certificates|usage encipherment)$/,
};

/** We admit this client on purpose, as `docs/reference/compatibility.md` explains. It has its own test below. */
const sendsRevokedRoot = 'revoked: the root, sent';

for (const [role, ours] of Object.entries({ client: weVerifyClient, server: weVerifyServer })) {
  for (const [name, version] of Object.entries(versions)) {
    test(`a ${role} is treated as by etcd in a handshake of ${name}`, async (t) => {
      const differences = [];
      const tried = cases.filter((each) => each.handshake && !(role === 'client' && each.name === sendsRevokedRoot));
      for (const each of tried) {
        const etcd = await ask({ case: each.index, version, role, etcd: true });
        const { error, received, reason, isUnread } = await ours(each, version);
        const differs = (what) =>
          differences.push(`${each.name}: ${what} (etcd "${etcd.error}", we "${error}", "${reason}")`);
        if (received !== (refusedByOpenSsl[`${role}, ${name}`]?.test(each.name) ? '' : etcd.received))
          differs('verdict');
        if (received !== '' || isUnread) continue;
        if (!reason) differs('no reason');
        // As a client, we can send an alert only in TLS 1.3.
        const canAlert = role === 'client' || name === 'TLS 1.3';
        if (canAlert && etcd.error.startsWith('remote error') && error !== etcd.error) differs('alert');
      }
      t.diagnostic(`${tried.length} chains`);
      deepEqual(differences, []);
    });
  }
}

for (const [name, version] of Object.entries(versions)) {
  test(`in ${name}, etcd refuses a revoked root only if the client sends it, and we admit both clients`, async () => {
    const admittedBy = async (chain) => {
      const each = cases.find((each) => each.name === chain);
      const etcd = await ask({ case: each.index, version, role: 'client', etcd: true });
      return { etcd: etcd.received === 'hello', we: (await weVerifyClient(each, version)).received === 'hello' };
    };
    deepEqual(await admittedBy('revoked: the root, not sent'), { etcd: true, we: true });
    deepEqual(await admittedBy(sendsRevokedRoot), { etcd: false, we: true });
  });
}

/** OpenSSL does not present these, or only in its newest versions. `docs/reference/compatibility.md` lists them. */
const notPresented = {
  'TLS 1.2': new RegExp(`leaf: SHA-1|${refusedByOpenSsl['server, TLS 1.2'].source}`),
  'TLS 1.3': /leaf: SHA-1/,
};

for (const [name, version] of Object.entries(versions)) {
  test(`we can serve with the certificates that etcd can serve with in ${name}`, async () => {
    const differences = [];
    for (const each of cases.filter(({ handshake, asServer }) => handshake && asServer === '')) {
      if ((await ask({ case: each.index, version, role: 'server', etcd: true })).received === '') continue;
      const tls = { cert: pemOf(each.presented), key: each.key };
      const { error, received, reason } = await ourServer(tls, { case: each.index, version, verify: true });
      if (received === '' && !notPresented[name].test(each.name)) differences.push(`${each.name}: ${reason ?? error}`);
    }
    deepEqual(differences, []);
  });
}

test('no certificate with a changed byte gets past a listener if Go refuses it, and none harms the listener', async () => {
  const changed = cases.filter(({ name }) => name.startsWith('a changed byte'));
  const accepted = [];
  for (const each of changed) {
    const { received } = await weVerifyClient(each, versions['TLS 1.3']);
    if (received !== '' && each.asClient !== '') accepted.push(each.name);
  }
  deepEqual(accepted, []);
  ok(changed.length > 0);
});
