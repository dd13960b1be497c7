/** Shared by all parts of the peer transport: our identity, the event handlers and the counters. */

import type { PeerCounters } from '../../base/counters.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { apiVersion, minClusterVersion } from '../../base/version.js';
import type { DatabaseIntake } from '../../disk/storage.js';
import type { ExportedFiles } from '../../disk/transfer/exported-files.js';
import type { FileIntake } from '../../disk/transfer/incoming-files.js';
import { peerFeatures } from '../../member/peers/peers.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { SecureDialing } from '../tls/secure-dialing.js';
import type { Turn } from '../turn.js';

/** Events of the transport, and what it asks of the member. */
export interface PeerEvents {
  received(message: Message): void;
  /** The last messages to `id` have probably not arrived. */
  unreachable(id: MemberId): void;
  /** A peer says that this member was removed from the cluster. */
  removedByPeer(): void;
  /** Stores the database of the snapshot at `index`. */
  receiveDatabase(index: number, transfer?: string): DatabaseIntake;
  /** Undefined if this member takes no files now. */
  receiveFiles?(): FileIntake | undefined;
  /** The values of this moment, if they are worth sending as files. */
  exportFiles?(): ExportedFiles | undefined;
  /** Whether the member `id` was removed from the cluster. */
  isRemoved(id: MemberId): boolean;
}

export interface PeerSetup {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** The URLs at which peers reach us. */
  readonly peerUrls: readonly string[];
  /** Timeout for establishing a connection. */
  readonly dialTimeoutMs: number;
  readonly timeouts: StreamTimeouts;
  /** For each snapshot that is sent. By default, there is no limit. */
  readonly snapshotBytesPerSecond?: number | undefined;
  readonly log: Logger;
  readonly counters: PeerCounters;
  readonly turn: Turn;
  readonly events: PeerEvents;
  /** For `https` and `unixs` URLs. */
  readonly dialing: SecureDialing;
}

/** A stream is closed after so much silence, and if the peer takes none of the waiting bytes for so long. */
export interface StreamTimeouts {
  readonly readMs: number;
  readonly writeMs: number;
}

/** etcd allows no shorter ones. */
export const streamTimeoutMsMin = 5000;
/** Peers may have shorter timeouts than this member, so this does not depend on ours. */
export const linkHeartbeatMs = streamTimeoutMsMin / 3;

/**
 * Trailer of a snapshot post: the CRC-32C of its body in hex.
 *
 * etcd neither sends nor checks it. A database has no checksums of its own, so a bit that flips in transit would never
 * be noticed.
 */
export const checksumTrailer = 'X-Quorate-Crc32c';

/** Lists the sender's `peerFeatures`, in the request that opens a stream and in the response to it. */
export const featuresHeader = 'x-quorate-features';
export const ownFeatures = { [featuresHeader]: peerFeatures.join(',') };

/** Headers that identify us in every request to a peer. */
export function requestHeaders(setup: PeerSetup): Record<string, string> {
  return {
    'X-Server-From': idToHex(setup.memberId),
    'X-Server-Version': apiVersion,
    'X-Min-Cluster-Version': minClusterVersion,
    'X-Etcd-Cluster-ID': idToHex(setup.clusterId),
    'X-PeerURLs': setup.peerUrls.join(','),
  };
}
