// @ts-check
/**
 * The clients of `tests/go/drain`, with our library or with npm's etcd3.
 *
 *     node node-clients.js ENDPOINTS CERTIFICATES COUNT [FOLDER_WITH_ETCD3]
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { connect } from '../../../dist/client/index.js';

const [endpoints = '', certificates = '', count = '', etcd3Folder] = process.argv.slice(2);
const [ca, cert, key] = ['authority.crt', 'app.crt', 'app.key'].map((name) => readFileSync(join(certificates, name)));
const keys = ['app/busy', 'app/quiet'];
const ttlSeconds = 10;
let openWatches = Number(count) * keys.length;

/** @param {string} what */
const lost = (what) => console.log(`lost: ${what}`);

/** @param {string} watched */
function follower(watched) {
  let last = 0;
  return (/** @type {number} */ version, /** @type {string} */ value) => {
    if (version !== last + 1) lost(`${watched} went from version ${last} to ${version}`);
    last = version;
    if (value === 'end' && --openWatches === 0) console.log('done');
  };
}

/** @param {number} number */
async function startOurs(number) {
  const tls = { ca: String(ca), cert: String(cert), key: String(key) };
  const etcd = connect(endpoints.split(','), { tls, auth: { user: 'app', password: 'app' } });
  const lock = await etcd.lock(`app/locks/ours-${number}`, { lease: await etcd.lease(ttlSeconds) });
  lock.signal.addEventListener('abort', () => lost(`a lock: ${lock.signal.reason}`));
  for (const watched of keys) {
    const [watch, follow] = [etcd.watch(watched), follower(watched)];
    await watch.ready;
    const read = async () => {
      for await (const { pair } of watch) follow(pair?.version ?? 0, pair?.text() ?? '');
    };
    read().catch((cause) => lost(`the watch of ${watched}: ${cause}`));
  }
}

/** @param {number} number */
async function startEtcd3(number) {
  const { Etcd3 } = createRequire(`${etcd3Folder}/`)('etcd3');
  const credentials = { rootCertificate: ca, certChain: cert, privateKey: key };
  // grpc-js would send the address as the server's name, which Node rejects.
  const hosts = endpoints.replaceAll('127.0.0.1', 'localhost').split(',');
  // It logs in by certificate, because it does not replace a token that a restarted member has forgotten.
  const etcd = new Etcd3({ hosts, credentials });
  const lease = etcd.lease(ttlSeconds).on('lost', (/** @type {Error} */ cause) => lost(`a lease: ${cause}`));
  await lease.put(`app/locks/etcd3-${number}/held`).value('');
  for (const watched of keys) {
    const [watcher, follow] = [await etcd.watch().key(watched).create(), follower(watched)];
    watcher.on('put', (/** @type {{ version: string, value: Buffer }} */ kv) =>
      follow(Number(kv.version), String(kv.value)),
    );
    watcher.on('error', (/** @type {Error} */ cause) => lost(`the watch of ${watched}: ${cause}`));
  }
}

for (let number = 0; number < Number(count); number++) await (etcd3Folder ? startEtcd3 : startOurs)(number);
console.log('ready');
