/** The status that members exchange at `/quorate/backup`. */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { parseJson } from '../../base/text/json.js';
import type { PeerResponse } from '../../member/ports/peers.js';
import { clusterOf, isTime } from '../format/names.js';
import type { PeerStatus, SharedSettings } from './source.js';

const fieldsOf = (response: PeerResponse | undefined): Readonly<Record<string, unknown>> =>
  response?.status === 200 ? Object(parseJson(text(response.body))) : {};

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && isTime(Number(value));
const countOr = (value: unknown, fallback: number): number => (isCount(value) ? value : fallback);

/** Parses the fields that every member sends, even with backups disabled. */
export function parseCommonFields(response: PeerResponse | undefined) {
  const { wantedIndex, snapshotRequests } = fieldsOf(response);
  return {
    wantedIndex: countOr(wantedIndex, 0),
    snapshotRequests: countOr(snapshotRequests, 0),
  };
}

/** Parses a peer's status. Returns undefined for etcd, and for members without backups. */
export function parsePeerStatus(id: MemberId, response: PeerResponse | undefined): PeerStatus | undefined {
  const fields = fieldsOf(response);
  const { isWorking, isActive, chain, savedIndex, savedMs, verifiedMs, suspectIndex, timedIndex, timedMs, settings } =
    fields;
  if (!isCount(savedIndex) || !isCount(savedMs) || !isCount(verifiedMs) || !isCount(suspectIndex)) return undefined;
  if (!isCount(timedIndex) || !isCount(timedMs) || !isSettings(settings)) return undefined;
  if (typeof chain !== 'string' || (chain !== '' && clusterOf(chain) === undefined)) return undefined;
  return {
    id: idToHex(id),
    isWorking: isWorking === true,
    isActive: isActive === true,
    recordsTimes: fields.recordsTimes === true,
    chain,
    savedIndex,
    savedMs,
    verifiedMs,
    suspectIndex,
    timedIndex,
    timedMs,
    settings,
  };
}

const flags: Readonly<Record<keyof SharedSettings, string>> = {
  keyId: '--backup-encryption-key-file',
  place: '--backup-to',
  intervalMs: '--backup-interval',
  snapshotIntervalMs: '--backup-snapshot-interval',
  retentionMs: '--backup-retention',
  verifyIntervalMs: '--backup-verify-interval',
  serverSideEncryption: '--backup-s3-sse',
};

function isSettings(value: unknown): value is SharedSettings {
  const { keyId, retentionMs }: Partial<SharedSettings> = Object(value);
  return typeof keyId === 'string' && isCount(retentionMs);
}

/**
 * Lists the backup flags that differ between members. `--backup-to` is ignored for peers on the same chain, whose mount
 * paths may differ.
 */
export function differingFlags(own: SharedSettings, chain: string, peers: readonly PeerStatus[]): string[] {
  const differs = (name: string, peer: PeerStatus) =>
    Reflect.get(peer.settings, name) !== Reflect.get(own, name) && !(name === 'place' && peer.chain === chain);
  return Object.entries(flags).flatMap(([name, flag]) => (peers.some((peer) => differs(name, peer)) ? [flag] : []));
}
