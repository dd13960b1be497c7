/** Creates a member's raft node, with etcd's settings and with this member's randomness, log and applied index. */
import { check } from '../../base/check.js';
import type { Logger } from '../../base/logger.js';
import { memoryPlanOf } from '../../base/memory-plan.js';
import { type Member as ClusterMember, encodeContext } from '../../cluster/member.js';
import { defaults } from '../../raft/config.js';
import type { RaftLogger } from '../../raft/logger.js';
import { RawNode } from '../../raft/raw-node.js';
import type { Storage } from '../../raft/storage.js';
import type { MemberOptions } from '../config/options.js';
import type { World } from '../ports/world.js';

export interface RaftNodeDeps {
  readonly storage: Storage;
  /** The last applied index. Raft delivers the entries after it. */
  readonly applied: number;
  readonly world: Pick<World, 'random'>;
  readonly log: Logger;
}

export function raftNode(options: MemberOptions, { storage, applied, world, log }: RaftNodeDeps): RawNode {
  const plan = memoryPlanOf(options);
  return new RawNode({
    ...defaults,
    id: options.memberId,
    electionTicks: Math.floor(options.electionMs / options.heartbeatMs),
    storage,
    random: (below) => world.random(below),
    applied,
    asyncStorageWrites: true,
    maxMessageBytes: 1 << 20,
    maxInflightBytes: Math.max(plan.appendBytes, 1 << 20),
    maxUncommittedBytes: plan.uncommittedBytes,
    paceProbes: true,
    readsSkipLearners: true,
    checkQuorum: true,
    preVote: options.preVote,
    logger: raftLogger(log.named('raft')),
  });
}

/** Writes the first entries of a new cluster's log, which add its founders. */
export function bootstrapRaft(node: RawNode, founders: readonly ClusterMember[]): void {
  if (founders.length === 0) return;
  const peers = founders.map((member) => ({
    id: member.id,
    context: encodeContext({ member, isPromote: false }),
  }));
  const error = node.bootstrap(peers);
  check(error === undefined, error ?? '');
}

function raftLogger(log: Logger): RaftLogger {
  return {
    debug: (line) => log.debug(line),
    info: (line) => log.info(line),
    warning: (line) => log.warn(line),
    error: (line) => log.error(line),
  };
}
