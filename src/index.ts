/**
 * Embeds Quorate in a Node program.
 *
 *     import { startMember } from 'quorate';
 *     const member = await startMember({ dir: 'memory' }); // or a data directory
 *     // connect any etcd client to member.clientUrl
 *     await member.close();
 */

import type { Logger } from './base/logger.js';
import type { MemberOptions as AllOptions } from './member/config/options.js';

export type { BackupOptions, S3Options } from './backup/options.js';
export type { Logger } from './base/logger.js';
export { type EmbeddedMember, startMember } from './host/embed.js';
export type { EmbedOptions } from './host/embed-options.js';
export type { TlsSettings } from './net/tls/tls-settings.js';

/** This list must not grow, because programs that name every option would no longer compile. */
type RequiredOption =
  | 'memberId'
  | 'clusterId'
  | 'name'
  | 'clientUrls'
  | 'heartbeatMs'
  | 'electionMs'
  | 'preVote'
  | 'initialElectionTickAdvance'
  | 'maxRequestBytes'
  | 'warningApplyMs'
  | 'learnersMax'
  | 'strictReconfigCheck'
  | 'downgradeCheckMs'
  | 'sliceCost'
  | 'tokenLifetimeMs'
  | 'usersByCertificate'
  | 'quotaBytes'
  | 'snapshotCount'
  | 'catchUpEntries'
  | 'logBytesMax'
  | 'bufferScale'
  | 'commitIntervalMs'
  | 'commitEntries'
  | 'compactionBatchLimit'
  | 'compactionSleepMs'
  | 'autoCompaction'
  | 'fastLeaseKeepAlive'
  | 'priorityRequests'
  | 'leaseCheckpointMs'
  | 'leaseCheckpointPersist'
  | 'corruptCheckMs'
  | 'compactHashCheckMs'
  | 'hashCheckMs'
  | 'scrubIntervalMs'
  | 'stopServingOnDefrag'
  | 'plainIndex'
  | 'autoRepair'
  | 'servesV2'
  | 'skippedEntries';

/** The configuration of a member. Options that were added after 0.2.0 are optional. */
export interface MemberOptions extends Pick<AllOptions, RequiredOption>, Partial<Omit<AllOptions, RequiredOption>> {}

/** @deprecated Use `Logger`. */
export type Log = Logger;
