#!/usr/bin/env node
// @ts-check
/**
 * The server with etcd's failpoints, controlled as in gofail by `GOFAIL_HTTP` and `GOFAIL_FAILPOINTS`. It takes the
 * flags of `quorate`. See docs/internals/fault-testing.md.
 */
import './raft-points.js';
import './request-points.js';
import './storage-points.js';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftLoop } from '../../../dist/member/local/raft-loop.js';
import { Pipeline } from '../../../dist/net/peers/pipeline.js';
import { RawNode } from '../../../dist/raft/raw-node.js';
import { messageType } from '../../../dist/wire/raftpb/types.js';
import { startFailpoints } from './failpoint.js';
import { around } from './wrap.js';

const lastFounderDelayMs = 1500;

// etcd's suite counts on a snapshot for a follower that lags by more than the catch-up entries. Ours would get the log.
if (process.env.TRIM_LOG_AS_ETCD) {
  around(RaftLoop.prototype, 'neededAfter', () => Number.POSITIVE_INFINITY);
  // The suite leaves no margin, and our snapshots come some dozens of entries later than etcd's.
  process.argv = process.argv.map((word) => word.replace(/^(--snapshot-catchup-entries)=(?:50|100)$/, '$1=10'));
}
// etcd's blackhole blocks only the connections to a member. After five seconds the member posts its acknowledgements
// instead, so it would fall behind only on a machine that has filled the leader's window by then.
// An acknowledged heartbeat would make the leader send its snapshot into the blackhole, and wait past the suite's end.
if (process.env.DROP_POSTED_ACKS) {
  /** @type {number[]} */
  const acks = [messageType.appResp, messageType.heartbeatResp];
  around(Pipeline.prototype, 'send', (proceed, [{ type }]) => acks.includes(type) || proceed());
}
if (process.argv.includes(`--name=${process.env.FIRST_LEADER}`)) {
  // It must write the founding entries, because a member that joins with an empty log cannot campaign. The last founder
  // to start always does. The others may be held up by requests to peers that were not listening yet.
  await sleep(lastFounderDelayMs);
} else if (process.env.FIRST_LEADER) {
  // The other members do not campaign in the first term, which is that of the founding entries.
  around(RawNode.prototype, 'tick', (proceed, _, self) => {
    if (self.basicStatus().hardState.term > 1) proceed();
  });
}
await startFailpoints(process.env);
await import('../../../dist/cli/fixtures/program-of-modules.js');
