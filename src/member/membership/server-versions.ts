/** Asks all members of the cluster which version of etcd's API they serve. */

import { idToHex } from '../../base/ids.js';
import { fieldOf } from '../../base/json.js';
import type { Logger } from '../../base/logger.js';
import { apiVersion } from '../../base/version.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import { compareVersions, parseVersion } from '../../cluster/version.js';
import { askEach, getRequest, jsonOf, type PeerAnswer } from '../ports/peers.js';
import type { World } from '../ports/world.js';
import type { Replica } from '../replica/replica.js';

export interface VersionParts {
  readonly member: Pick<Replica, 'memberId' | 'isLeader' | 'requestTimeoutMs' | 'propose' | 'readIndex' | 'nowMs'>;
  readonly world: World;
  readonly log: Logger;
  readonly members: MembershipStore;
}

/** The version that each server reports; undefined if it did not answer. */
export type Servers = readonly (string | undefined)[];

/** Asks all members at once. Calls `heard` when each of them has answered or timed out. */
export function askVersions({ member, members, world, log }: VersionParts, heard: (servers: Servers) => void): void {
  const others = members.list().filter(({ id }) => id !== member.memberId);
  const ask = ({ id }: Member, answered: (server: string | undefined) => void) =>
    world.peers.ask(id, getRequest('/version', member.requestTimeoutMs), (answer) => {
      const server = serverVersion(answer);
      if (server === undefined) log.warn('failed to get version', { 'remote-member-id': idToHex(id) });
      else if (isHigher(server)) {
        log.warn('leader found higher-versioned member', {
          'local-member-version': apiVersion,
          'remote-member-id': idToHex(id),
          'remote-member-version': server,
        });
      }
      answered(server);
    });
  askEach(others, ask, (servers) => heard([apiVersion, ...servers.values()]));
}

function isHigher(server: string): boolean {
  const [own, other] = [parseVersion(apiVersion), parseVersion(server)];
  return own !== undefined && other !== undefined && compareVersions(own, other) < 0;
}

function serverVersion(answer: PeerAnswer | undefined): string | undefined {
  const version = fieldOf(jsonOf(answer), 'etcdserver');
  return typeof version === 'string' ? version : undefined;
}
