// @ts-check
/** Members with failpoints, and a client of gofail's HTTP API. docs/internals/fault-testing.md lists the failpoints. */
import { Cluster } from './cluster.js';
import { freePort, Member } from './member.js';
import { tempDir } from './scope.js';

/**
 * Starts a cluster of `quorate-failpoints`, and waits until all members serve.
 *
 * @param {import('./scope.js').Scope} scope
 * @param {{ size?: number, flags?: readonly string[] }} [options]
 */
export async function startFailpointCluster(scope, { size = 3, flags = [] } = {}) {
  const dir = tempDir(scope);
  const members = [];
  for (let i = 1; i <= size; i++) {
    const member = await Member.create(scope, { program: 'quorate-failpoints', name: `m${i}`, dir, flags });
    member.env = { GOFAIL_HTTP: `127.0.0.1:${await freePort()}` };
    members.push(member);
  }
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const member of members) member.initialCluster = initialCluster;
  await Promise.all(members.map((member) => member.start().ready()));
  return new Cluster(members, undefined);
}

/**
 * Sends a request to a member's failpoints, such as `gofail(member, 'PUT', 'raftBeforeSave', 'panic')`.
 *
 * @param {Member} member
 * @param {string} method
 * @param {string} path
 * @param {string} [body]
 */
export async function gofail(member, method, path, body) {
  // The member may be another process by the next request.
  const headers = { Connection: 'close' };
  const response = await fetch(`http://${member.env.GOFAIL_HTTP}/${path}`, { method, headers, body: body ?? null });
  return { status: response.status, text: await response.text() };
}

/**
 * Starts a stopped member with failpoints that are set from its first moment. Later starts do not have them.
 *
 * @param {Member} member
 * @param {string} settings Such as `raftAfterSaveSnap=panic`.
 */
export function startWithFailpoints(member, settings) {
  const { env } = member;
  member.env = { ...env, GOFAIL_FAILPOINTS: settings };
  member.start();
  member.env = env;
}
