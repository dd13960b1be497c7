/** Copies the member's current state into the metrics counters. Called for each scrape. */

import { noMember } from '../base/ids.js';
import type { Counters } from '../base/metrics/counters.js';
import { memoryPerLeaseBytes } from '../lease/store.js';
import type { AssembledMember } from './assembly.js';

export function updateMetrics(assembled: AssembledMember, counters: Counters): void {
  const { member, logWriter, events, store, hub, background, summary, deadlines, leaseTasks } = assembled;
  const { repair, options, resources } = assembled;
  const { server, mvcc, lease } = counters;
  const state = summary.stats;
  server.hasLeader = member.leader === noMember ? 0 : 1;
  server.isLeader = member.isLeader ? 1 : 0;
  server.isLearner = events.isLearner ? 1 : 0;
  server.isReplica = events.isReadReplica ? 1 : 0;
  server.replicaVotes = options.readReplica && !events.isReadReplica ? 1 : 0;
  server.hasOnlyV2Auth = background.v2.hasOnlyV2Auth ? 1 : 0;
  server.learnersMax = options.learnersMax;
  server.leaderChangesSeen = background.leaderChanges;
  server.proposalsCommitted = member.committed;
  server.proposalsApplied = member.applied;
  server.proposalsPending = member.pendingProposals;
  server.proposalsFailed = member.failedProposals;
  server.isCopy = repair.isCopy ? 1 : 0;
  server.diskWaitSeconds = Math.max(0, member.nowMs() - logWriter.pendingSinceMs) / 1000;
  server.leaseBytes = state.leases * memoryPerLeaseBytes;
  server.watchBytes = hub.memoryBytes;
  server.watchBudgetBytes = Number.isFinite(resources.watcherBytesMax) ? Math.floor(resources.watcherBytesMax) : 0;
  server.turns = member.turns;
  server.hasNoQuota = Number.isFinite(options.quotaBytes) ? 0 : 1;
  server.quotaBackendBytes = server.hasNoQuota ? resources.estimatedQuotaBytes : options.quotaBytes;
  server.waitsForSpace = store.values.space?.isWaiting === true ? 1 : 0;
  server.authRevision = state.authRevision;
  mvcc.currentRevision = state.revision;
  mvcc.compactRevision = state.compactedRevision;
  mvcc.keys = state.keys;
  mvcc.sizeBytes = state.sizeBytes;
  mvcc.sizeInUseBytes = state.sizeInUseBytes;
  mvcc.compressedBytes = store.values.diskBytes ?? mvcc.sizeBytes;
  mvcc.backlogBytes = store.values.backlogBytes ?? 0;
  mvcc.openReads = store.pins.size;
  mvcc.watchStreams = hub.streams;
  mvcc.watchers = hub.watchers;
  mvcc.slowWatchers = hub.slowWatchers;
  mvcc.eventsSent = hub.eventsSent;
  mvcc.compactedKeys = store.compactor.droppedTotal;
  mvcc.compactionRunning = store.compactor.idle ? 0 : 1;
  lease.renewed = deadlines.renewals;
  lease.expired = leaseTasks.expired;
}
