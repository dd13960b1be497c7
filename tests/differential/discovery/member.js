/** Runs members of both kinds, which are told where to find each other by their flags, and reads why they refuse. */

import { deepEqual, equal } from 'node:assert/strict';
import { Channel } from '../../../dist/client/channel/channel.js';
import { clusterService, kvService } from '../../../dist/gen/api.js';
import { Member } from '../../harness/member.js';

export const kinds = ['etcd', 'quorate'];
/** This build of Go etcd can ask our name server. */
export const programOf = (kind) => (kind === 'etcd' ? 'cluster/discovery' : kind);
/** Lines with the reason for which a member does not start. */
const verdicts = [
  'discovery failed to join cluster',
  'failed to bootstrap; discovery token was already used',
  'do not reuse discovery token; generate a new one to bootstrap a cluster',
  'discovery failed',
];

/** Returns a member that has not started, and is not told its cluster. */
export async function createMember(t, kind, { name = 'member', flags = [], ...options } = {}) {
  // On a busy machine, a leader with the usual timeout may lose its followers.
  const all = ['--election-timeout=3000', ...flags];
  const member = await Member.create(t, { ...options, name, program: programOf(kind), flags: all });
  member.initialCluster = '';
  return member;
}

/** Starts such a member, and does not wait for it. */
export const launch = async (t, kind, options) => (await createMember(t, kind, options)).start();

/** Starts a single member that serves its clients over TLS. `own` is the path of a certificate without its ending. */
export async function launchSecured(t, kind, own) {
  const member = await createMember(t, kind, { flags: [`--cert-file=${own}.crt`, `--key-file=${own}.key`] });
  member.url = `https://${member.endpoint}`;
  return member.start();
}

/** Resolves to the exit code and the reasons of a member that does not start. */
export async function refusalOf({ process }) {
  const code = await process.ended();
  const said = process.logLines().filter(({ msg }) => verdicts.includes(msg));
  return { code, said: said.map(({ level, msg, error }) => [level, msg, error].filter(Boolean).join(': ')) };
}

/** Makes some calls and closes the connection. `access` is a `ClusterAccess`. */
export async function withCluster(access, use) {
  const client = new Channel(access);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

/** Starts `member` as each kind, without data, and returns why they refuse. `flagsOf` is called for each. */
export async function refusals(member, flagsOf) {
  const { flags, dataDir } = member;
  const found = {};
  for (const kind of kinds) {
    member.program = programOf(kind);
    member.dataDir = `${dataDir}-${kind}`;
    member.flags = [...flags, ...(await flagsOf(kind))];
    found[kind] = await refusalOf(member.start());
  }
  return found;
}

/** All members know each other, and each sees what was written through the others. */
export async function checkCluster(members) {
  const key = Buffer.from('key');
  let version;
  for (const { url } of members) {
    await withCluster({ endpoints: [url] }, async (client) => {
      const list = await client.call(clusterService.memberList, {});
      const urls = list.members.flatMap(({ peerURLs }) => peerURLs);
      deepEqual(urls.sort(), members.map(({ peerUrl }) => peerUrl).sort());
      const found = (await client.call(kvService.range, { key })).kvs[0]?.version ?? 0;
      equal(found, version ?? found);
      await client.call(kvService.put, { key });
      version = found + 1;
    });
  }
}
