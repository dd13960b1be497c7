/** `/v2/stats`: this member's Raft state, the leader's latency to its followers, and the store's counters. */

import { idToHex, noMember } from '../../base/ids.js';
import type { PeerCounters, ServerCounters } from '../../base/metrics/counters.js';
import { printDuration } from '../../base/text/go-text.js';
import type { JsonOut } from '../../base/text/json.js';
import type { RawNode } from '../../raft/raw-node.js';
import { timeText } from '../../v2/time-text.js';
import type { Handler } from '../message.js';
import { onlyGet } from '../router.js';
import type { V2Deps } from './deps.js';
import { jsonReply, messageResponse } from './responses.js';

export interface StatsDeps extends Pick<V2Deps, 'member' | 'members' | 'v2' | 'wallMs'> {
  readonly node: Pick<RawNode, 'basicStatus'>;
  readonly counters: { readonly server: ServerCounters; readonly peers: PeerCounters };
}

export function statsRoutes(deps: StatsDeps): readonly (readonly [path: string, handler: Handler])[] {
  const startedMs = deps.wallMs();
  const { member, v2 } = deps;
  const jsonHandler = (json: () => JsonOut) => onlyGet((_, respond) => respond(jsonReply(json(), 200, '')));
  return [
    ['/v2/stats/self', jsonHandler(() => selfStats(deps, startedMs))],
    ['/v2/stats/store', jsonHandler(() => v2.stats.json(v2.watchers.size))],
    [
      '/v2/stats/leader',
      onlyGet((_, respond) =>
        respond(member.isLeader ? jsonReply(leaderStats(deps), 200, '') : messageResponse(403, 'not current leader')),
      ),
    ],
  ];
}

function selfStats({ member, node, members, wallMs, counters }: StatsDeps, startedMs: number): JsonOut {
  const { role } = node.basicStatus().softState;
  const leaderUptimeMs = member.nowMs() - member.leaderSinceMs;
  return {
    name: members.member(member.memberId)?.name ?? '',
    id: idToHex(member.memberId),
    state: `State${role.charAt(0).toUpperCase()}${role.slice(1)}`,
    startTime: timeText(startedMs),
    leaderInfo: {
      leader: member.leader === noMember ? '' : idToHex(member.leader),
      uptime: printDuration(leaderUptimeMs),
      startTime: timeText(Math.round(wallMs() - leaderUptimeMs)),
    },
    recvAppendRequestCnt: counters.server.appendsReceived,
    sendAppendRequestCnt: counters.server.appendsSent,
  };
}

/** The latencies are round trips of the regular probes. etcd measures how long it takes to write to a connection. */
function leaderStats({ member, members, counters }: StatsDeps): JsonOut {
  const followers = members.list().filter(({ id }) => id !== member.memberId);
  const described = followers.map(({ id }) => {
    const probes = counters.peers.of(idToHex(id)).probes;
    const latency = {
      current: probes.currentMs,
      average: probes.averageMs,
      standardDeviation: probes.deviationMs,
      minimum: probes.successes === 0 ? 0 : probes.lowestMs,
      maximum: probes.highestMs,
    };
    return [idToHex(id), { latency, counts: { fail: probes.failures, success: probes.successes } }] as const;
  });
  return { leader: idToHex(member.memberId), followers: Object.fromEntries(described) };
}
