/**
 * The counters and measurements of a member: plain numbers, updated where an event happens and read when `/metrics` is
 * scraped. Each area has its own object, which is handed only to the module that updates it.
 *
 * `http/etcd-metrics.ts` maps them to the names of the exported metrics.
 */

import { zeroByClass } from '../tasks/thread-time.js';
import { BackupCounters } from './backup-counters.js';
import { exponentialBuckets, Histogram, HistogramVec } from './histogram.js';
import { Latency } from './latency.js';
import { RecentTimes } from './recent-times.js';

const fromMillisecond = exponentialBuckets(0.001, 14);
const fromTenthMillisecond = exponentialBuckets(0.0001, 20);

/** A request kind and whether the request succeeded: `"Put true"`. */
export type RequestOutcome = `${string} ${boolean}`;

export class ServerCounters {
  /** Messages with log entries for followers, or from a leader. */
  appendsSent = 0;
  appendsReceived = 0;
  hasLeader = 0;
  isLeader = 0;
  isLearner = 0;
  isReplica = 0;
  replicaVotes = 0;
  peerPortAcceptsClients = 0;
  hasOnlyV2Auth = 0;
  learnersMax = 0;
  leaderChangesSeen = 0;
  heartbeatSendFailures = 0;
  learnerPromoteSuccesses = 0;
  /** Failures by reason. */
  readonly learnerPromoteFailures = new Map<string, number>();
  /** 1 until a member without data has its vote, and how often this process has removed its predecessor. */
  replacing = 0;
  replacements = 0;
  proposalsCommitted = 0;
  proposalsApplied = 0;
  proposalsPending = 0;
  proposalsFailed = 0;
  readIndexesFailed = 0;
  slowReadIndexes = 0;
  slowApplies = 0;
  snapshotApplyInProgress = 0;
  quotaBackendBytes = 0;
  hasNoQuota = 0;
  waitsForSpace = 0;
  stateBytes = 0;
  stateBudgetBytes = 0;
  leaseBytes = 0;
  watchBytes = 0;
  watchBudgetBytes = 0;
  memoryPressure = 0;
  diskPressure = 0;
  rejectsGrowth = 0;
  /** Requests that were delayed or rejected, by the reasons of `member/proposals/admission.ts`. */
  readonly admissionDecisions = new Map<string, number>();
  isCopy = 0;
  diskWaitSeconds = 0;
  /** The auth revision in the stored records; 1 if there has never been a user. */
  authRevision = 1;
  turns = 0;
  /** The time of the member's thread by class of work, and each class's share of the last seconds. */
  readonly threadMs = zeroByClass();
  readonly threadShares = zeroByClass();
  /** Proposals per batch, counted by the member that proposed them. */
  readonly batchProposals = new Histogram(exponentialBuckets(1, 14));
  /** Seconds from proposal to response, by request kind: `Put`, `Txn`, `Range`, ... */
  readonly requestSeconds = new HistogramVec<RequestOutcome>(fromMillisecond);
  /** Seconds to apply one entry, by request kind. */
  readonly applySeconds = new HistogramVec<RequestOutcome>(fromTenthMillisecond);
  readonly rangeSeconds = new HistogramVec<'true' | 'false'>(fromTenthMillisecond);
  /** Successful puts, deletes and transactions, and successful ranges and transactions that only read. */
  readonly recentWrites = new RecentTimes();
  readonly recentReads = new RecentTimes();
  /** Seconds to write a transaction's events to all their watchers, in total and per event. */
  readonly watchEventsSeconds = new Histogram(fromMillisecond);
  readonly watchEventSeconds = new Histogram(fromMillisecond);
  /** Seconds to write responses without events: watches created and canceled, and progress notifications. */
  readonly watchControlSeconds = new Histogram(fromMillisecond);
  readonly watchProgressSeconds = new Histogram(fromMillisecond);
}

export class DiskCounters {
  readonly walFsyncSeconds = new Histogram(fromMillisecond);
  readonly recentSyncs = new RecentTimes();
  /** When the log last began to wait for the disk, by `World.nowMs`. Undefined while everything is durable. */
  syncingSinceMs: number | undefined;
  readonly walWriteSeconds = new Histogram(fromMillisecond);
  walWriteBytes = 0;
  readonly commitSeconds = new Histogram(fromMillisecond);
  /** The phases of a commit: swapping in merged segments, adding records to the transaction, and syncing. */
  readonly commitRebalanceSeconds = new Histogram(fromMillisecond);
  readonly commitSpillSeconds = new Histogram(fromMillisecond);
  readonly commitWriteSeconds = new Histogram(fromMillisecond);
  readonly snapshotSeconds = new Histogram(exponentialBuckets(0.01, 17));
  readonly defragSeconds = new Histogram(exponentialBuckets(0.1, 13));
  defragsRunning = 0;
  /** Snapshots that clients or followers are reading, and the bytes of replaced files that only they need. */
  openViews = 0;
  heldBytes = 0;
  /** The file system with the least free space, of those that hold the values and the log. */
  volumeBytes = 0;
  availableBytes = 0;
  reservedBytes = 0;
  setAsideBytes = 0;
  scrubbedBytes = 0;
  damagedFiles = 0;
  /** Unix time in seconds, 0 for never. */
  lastScrubSeconds = 0;
  readonly snapFsyncSeconds = new Histogram(fromMillisecond);
  readonly snapMarshalSeconds = new Histogram(fromMillisecond);
  readonly snapSaveSeconds = new Histogram(fromMillisecond);
  readonly snapDbFsyncSeconds = new Histogram(fromMillisecond);
  readonly snapDbSaveSeconds = new Histogram(exponentialBuckets(0.1, 10));
}

export class MvccCounters {
  puts = 0;
  deletes = 0;
  ranges = 0;
  txns = 0;
  currentRevision = 1;
  compactRevision = -1;
  keys = 0;
  putBytes = 0;
  openReads = 0;
  sizeBytes = 0;
  sizeInUseBytes = 0;
  compressedBytes = 0;
  backlogBytes = 0;
  watchStreams = 0;
  watchers = 0;
  slowWatchers = 0;
  pendingEvents = 0;
  eventsSent = 0;
  compactedKeys = 0;
  hashMismatches = 0;
  /** When a majority last had the same hash as this member. Unix time in seconds, 0 for never. */
  lastHashMatchSeconds = 0;
  compactionRunning = 0;
  /** Unix time in seconds. */
  lastCompactionSeconds = 0;
  readonly compactionPauseMs = new Histogram(exponentialBuckets(1, 13));
  readonly compactionTotalMs = new Histogram(exponentialBuckets(100, 14));
  readonly indexCompactionPauseMs = new Histogram(exponentialBuckets(0.5, 14));
  readonly hashSeconds = new Histogram(exponentialBuckets(0.01, 15));
  readonly hashRevSeconds = new Histogram(exponentialBuckets(0.01, 15));
}

export class LeaseCounters {
  granted = 0;
  revoked = 0;
  renewed = 0;
  expired = 0;
  readonly ttlSeconds = new Histogram(exponentialBuckets(1, 24));
}

/** The number of requests of one type from clients that report the same version. */
export class RequestCount {
  count = 0;

  constructor(
    readonly type: 'unary' | 'stream',
    readonly version: string,
  ) {}
}

/** Clients report any version they like. Once this many are known, all new ones are counted as `other`. */
const versionsMax = 100;

export class ClientCounters {
  receivedBytes = 0;
  sentBytes = 0;
  /** Connections closed for lack of file descriptors or memory. */
  connectionsRejected = 0;
  readonly requests: RequestCount[] = [];

  /** The caller should cache the result. */
  requestsOf(type: 'unary' | 'stream', version: string): RequestCount {
    const known = this.requests.find((each) => each.type === type && each.version === version);
    if (known !== undefined) return known;
    if (this.requests.length >= versionsMax && version !== 'other') return this.requestsOf(type, 'other');
    const count = new RequestCount(type, version);
    this.requests.push(count);
    return count;
  }
}

const fromTenthSecond = exponentialBuckets(0.1, 10);

/** The traffic between this member and one other member. */
export class PeerCount {
  /** 1 while the peer responds. */
  active = 0;
  /** Whether the peer has ever responded. */
  seen = false;
  /** Whose certificate was rejected when this member last dialed the peer. */
  rejectedCertificate: 'peer' | 'own' | undefined = undefined;
  /** A lower bound on the peer's clock offset, negative if behind. Undefined if the last probe got no response. */
  clockOffsetMs: number | undefined = undefined;
  disconnected = 0;
  sentBytes = 0;
  receivedBytes = 0;
  sendFailures = 0;
  snapshotsSent = 0;
  snapshotSendErrors = 0;
  snapshotsSending = 0;
  snapshotsReceived = 0;
  snapshotRecvErrors = 0;
  snapshotsReceiving = 0;
  readonly snapshotSendSeconds = new Histogram(fromTenthSecond);
  readonly snapshotReceiveSeconds = new Histogram(fromTenthSecond);
  readonly roundTripSeconds = new Histogram(exponentialBuckets(0.0001, 16));
  readonly probes = new Latency();
}

/** The limit on tracked senders of unreadable messages. Further addresses are counted as `other`. */
const addressesMax = 100;

export class PeerCounters {
  /** By member id in hex. */
  readonly peers = new Map<string, PeerCount>();
  /** The number of unreadable messages by sender address. */
  readonly receiveFailures = new Map<string, number>();

  /** The caller should cache the result. */
  of(id: string): PeerCount {
    let count = this.peers.get(id);
    if (count === undefined) {
      count = new PeerCount();
      this.peers.set(id, count);
    }
    return count;
  }

  failedReceive(address: string): void {
    const label = this.receiveFailures.has(address) || this.receiveFailures.size < addressesMax ? address : 'other';
    this.receiveFailures.set(label, (this.receiveFailures.get(label) ?? 0) + 1);
  }
}

const grpcCodes = 17;
export const handlingBounds: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** The counters of one gRPC method; `path` is for example `/etcdserverpb.KV/Put`. */
export class MethodCounters {
  started = 0;
  received = 0;
  sent = 0;
  /** Completed calls by status code. */
  readonly handled = new Float64Array(grpcCodes);
  /** The duration of calls. Recorded only with `--metrics extensive`. */
  readonly handlingSeconds = new Histogram(handlingBounds);

  constructor(
    readonly path: string,
    readonly type: 'unary' | 'client_stream' | 'server_stream' | 'bidi_stream',
  ) {}
}

export class Counters {
  readonly server = new ServerCounters();
  readonly disk = new DiskCounters();
  readonly mvcc = new MvccCounters();
  readonly lease = new LeaseCounters();
  readonly client = new ClientCounters();
  readonly peers = new PeerCounters();
  readonly backup = new BackupCounters();
  /** In the order in which the server registered its methods. */
  readonly methods: MethodCounters[] = [];
}
