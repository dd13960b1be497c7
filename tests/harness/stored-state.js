// @ts-check
/** Fills a lone member with every kind of state that it stores, and reads all of it back. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { fromBinary, fromJson, toBinary, toJson } from '@bufbuild/protobuf';
import { Auth, Cluster, KV, Lease, Maintenance } from '../../dist/gen/etcdserverpb/rpc_pb.js';

const methods = [KV, Lease, Auth, Cluster, Maintenance].flatMap((service) => service.methods);

/**
 * @typedef {object} Kinds
 * @property {boolean} [users] Turns authentication on.
 * @property {boolean} [v2] Needs `--enable-v2`.
 */

/** @param {string} text */
const base64 = (text) => Buffer.from(text).toString('base64');
const everything = { key: 'AA==', range_end: 'AA==' };
const root = { name: 'root', password: 'secret' };

/**
 * Calls a method with messages in their JSON form, but by gRPC, because the first release has no gateway. Throws unless
 * it succeeds.
 *
 * @param {string} url
 * @param {string} name Such as `leaseGrant`.
 * @param {import('@bufbuild/protobuf').JsonObject} body
 * @param {string} [token]
 * @returns {Promise<Record<string, any>>}
 */
export async function call(url, name, body = {}, token) {
  const method = methods.find(({ localName }) => localName === name);
  if (method === undefined) throw new Error(`unknown method ${name}`);
  const message = toBinary(method.input, fromJson(method.input, body));
  const frame = Buffer.concat([Buffer.alloc(5), message]);
  frame.writeUInt32BE(message.length, 1);
  const session = connect(url).on('error', () => {});
  try {
    const path = `/${method.parent.typeName}/${method.name}`;
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(token && { token }),
    });
    /** @type {Record<string, unknown>} */
    const fields = {};
    /** @type {Buffer[]} */
    const chunks = [];
    for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(fields, more));
    await once(stream.on('data', (chunk) => chunks.push(/** @type {Buffer} */ (chunk))).end(frame), 'close');
    if (fields['grpc-status'] !== '0') throw new Error(`${name}: ${fields['grpc-message']}`);
    const answer = fromBinary(method.output, Buffer.concat(chunks).subarray(5));
    return /** @type {Record<string, any>} */ (toJson(method.output, answer));
  } finally {
    session.destroy();
  }
}

/**
 * @param {string} url
 * @param {Kinds} kinds
 */
export async function fillState(url, { users = false, v2 = false }) {
  for (let id = 1; id <= 5; id++) await call(url, 'leaseGrant', { ID: id, TTL: 7200 + id });
  for (let i = 0; i < 40; i++) {
    const value = base64(`value ${i} `.repeat(i === 37 ? 600 : 8));
    await call(url, 'put', { key: base64(`key/${i % 15}`), value, lease: i % 6 });
  }
  await call(url, 'leaseRevoke', { ID: 5 });
  await call(url, 'deleteRange', { key: base64('key/3') });
  await call(url, 'compact', { revision: 20, physical: true });
  for (const key of v2 ? ['a', 'folder/b', 'folder/c'] : []) {
    const answer = await fetch(`${url}/v2/keys/${key}?value=${key}`, { method: 'PUT' });
    if (!answer.ok) throw new Error(`v2: ${await answer.text()}`);
  }
  let token;
  if (users) {
    await call(url, 'roleAdd', { name: 'reader' });
    await call(url, 'roleGrantPermission', { name: 'reader', perm: { permType: 'READ', key: base64('key/1') } });
    for (const [name, role] of Object.entries({ root: 'root', alice: 'reader' })) {
      await call(url, 'userAdd', { name, password: root.password });
      await call(url, 'userGrantRole', { user: name, role });
    }
    await call(url, 'authEnable');
    token = await logIn(url);
  }
  const { header } = await call(url, 'put', { key: base64('last'), value: base64('write') }, token);
  await call(url, 'alarm', { action: 'ACTIVATE', memberID: header.memberId, alarm: 'NOSPACE' }, token);
}

/**
 * Leaves a compressed value file with a dictionary in a new member. `fillState` may follow.
 *
 * @param {string} url
 */
export async function fillCompressed(url) {
  const shared = Array.from({ length: 100 }, (_, at) => at ** 3).join();
  for (let i = 0; i < 8; i++)
    await call(url, 'put', { key: base64(`text/${i % 7}`), value: base64(`${shared} ${i}\n`.repeat(16)) });
  await call(url, 'compact', { revision: 9, physical: true });
  const answer = await fetch(`${url}/v3/maintenance/defragment`, { method: 'POST', body: '{}' });
  if (!answer.ok) throw new Error(await answer.text());
}

/** @param {string} url */
export const logIn = async (url) => /** @type {string} */ ((await call(url, 'authenticate', root)).token);

/**
 * Returns a value that is equal for two members exactly if their state is.
 *
 * @param {string} url
 * @param {Kinds} kinds
 */
export async function readState(url, { users = false, v2 = false }) {
  const token = users ? await logIn(url) : undefined;
  /** @type {(path: string, body?: import('@bufbuild/protobuf').JsonObject) => Promise<Record<string, any>>} */
  const ask = async (path, body) => {
    const { header, ...rest } = await call(url, path, body, token);
    return { ...rest, revision: header?.revision, cluster: header?.clusterId, member: header?.memberId };
  };
  /** @type {Record<string, unknown>} */
  const state = {
    keys: await ask('range', everything),
    // etcd 3.5 does not say which revision it has hashed.
    history: { ...(await ask('hashKV')), hashRevision: '' },
    alarms: (await ask('alarm')).alarms,
  };
  for (let id = 1; id <= 5; id++) {
    const { grantedTTL, keys = [] } = await ask('leaseTimeToLive', { ID: id, keys: true });
    state[`lease ${id}`] = [grantedTTL, keys.sort()];
  }
  if (v2) {
    const headers = { ...(token && { authorization: token }) };
    const answer = await fetch(`${url}/v2/keys/?recursive=true&sorted=true`, { headers });
    state.v2 = await answer.text();
    if (!answer.ok) throw new Error(`v2: ${state.v2}`);
  }
  if (!users) return state;
  state.stranger = await call(url, 'range', everything).catch(() => 'refused');
  state.users = [await ask('authStatus'), await ask('userList'), await ask('userGet', { name: 'alice' })];
  state.roles = [await ask('roleList'), await ask('roleGet', { role: 'reader' })];
  return state;
}

/**
 * Lists everything in a folder, with a hash of each file.
 *
 * @param {string} dir
 */
export function hashesOf(dir) {
  return readdirSync(dir, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? `${path} ${createHash('md5').update(readFileSync(path)).digest('hex')}` : path;
  });
}

/** @type {(state: object) => object} A restore may found another cluster, and clear the alarms. */
export const restorable = (state) =>
  JSON.parse(
    JSON.stringify(state, (name, value) => (['cluster', 'member', 'alarms'].includes(name) ? undefined : value)),
  );
