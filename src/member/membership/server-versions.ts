/** Asks all members of the cluster which version of etcd's API they serve. */

import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { fieldOf } from '../../base/text/json.js';
import { apiVersion } from '../../base/version.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import { compareVersions, parseVersion } from '../../cluster/version.js';
import type { LocalMember } from '../local/local-member.js';
import { fanOut, getRequest, jsonOf, type PeerResponse } from '../ports/peers.js';
import type { World } from '../ports/world.js';

export interface VersionDeps {
  readonly member: Pick<LocalMember, 'memberId' | 'isLeader' | 'requestTimeoutMs' | 'propose' | 'readIndex' | 'nowMs'>;
  readonly world: World;
  readonly log: Logger;
  readonly members: MembershipStore;
}

/** The version that each server reports; undefined if it did not respond. */
export type ServerVersions = readonly (string | undefined)[];

/** Queries all members in parallel. Calls `done` when each has responded or timed out. */
export function fetchVersions(
  { member, members, world, log }: VersionDeps,
  done: (servers: ServerVersions) => void,
): void {
  const others = members.list().filter(({ id }) => id !== member.memberId);
  const fetch = ({ id }: Member, onResult: (server: string | undefined) => void) =>
    world.peers.request(id, getRequest('/version', member.requestTimeoutMs), (response) => {
      const server = serverVersion(response);
      if (server === undefined) log.warn('failed to get version', { 'remote-member-id': idToHex(id) });
      else if (isHigher(server)) {
        log.warn('leader found higher-versioned member', {
          'local-member-version': apiVersion,
          'remote-member-id': idToHex(id),
          'remote-member-version': server,
        });
      }
      onResult(server);
    });
  fanOut(others, fetch, (servers) => done([apiVersion, ...servers.values()]));
}

function isHigher(server: string): boolean {
  const [own, other] = [parseVersion(apiVersion), parseVersion(server)];
  return own !== undefined && other !== undefined && compareVersions(own, other) < 0;
}

function serverVersion(response: PeerResponse | undefined): string | undefined {
  const version = fieldOf(jsonOf(response), 'etcdserver');
  return typeof version === 'string' ? version : undefined;
}
