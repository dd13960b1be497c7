/** Holds a member back until the member list has its address. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import { get } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { RepairDirectory } from '../../repair/damage/directory.js';
import type { HostOptions } from '../host-options.js';
import { checkPlacement, type StoredMember } from './copied-directory.js';
import { type EarlyPorts, serveAsMisplaced, serveAsStarting } from './peer-states.js';
import { clusterSeenBy, peerTimeoutMs } from './start-checks.js';

/** Has a random value, by which a starting member recognizes its own response. */
const probeHeader = 'x-quorate-starting-member';
const pauseMs = 1000;
const reportIntervalMs = 30_000;

interface OwnAddressDeps {
  readonly log: Logger;
  readonly dialing: SecureDialing;
  readonly ports: EarlyPorts;
}

/** Rejects if the directory is a copy. */
export async function waitUntilListed(
  stored: StoredMember,
  { member, urls, forceNewCluster = false }: HostOptions,
  { log, dialing, ports }: OwnAddressDeps,
  directory?: Pick<RepairDirectory, 'recordMembers'>,
): Promise<void> {
  const configured = { name: member.name, advertisePeerUrls: urls.advertisePeerUrls, isForced: forceNewCluster };
  const token = randomUUID();
  const probe = async (url: string) => {
    const { headers } = await get(url, '/members', { timeoutMs: peerTimeoutMs, dialing });
    if (headers[probeHeader] !== token) throw new Error('another process responds');
    return true;
  };
  const deps = {
    log,
    clusterSeenBy: (peer: Member) => clusterSeenBy(peer, dialing),
    leadsHere: ({ peerUrls }: Member) => Promise.any(peerUrls.map(probe)).catch(() => false),
  };
  // This also keeps members that start together from waiting for each other's list.
  if (stored.members.length > 1) serveAsStarting(ports, stored, { [probeHeader]: token });
  let { members } = stored;
  for (let reportAtMs = 0; ; await sleep(pauseMs)) {
    const placement = await checkPlacement({ ...stored, members }, configured, deps);
    if (placement.kind === 'start') return;
    members = members.map((each) => (each.id === stored.memberId ? placement.entry : each));
    directory?.recordMembers(members);
    if (performance.now() < reportAtMs) continue;
    reportAtMs = performance.now() + reportIntervalMs;
    serveAsMisplaced(ports);
    log.error(`not starting yet: ${placement.reason}`, { 'what-to-do': placement.advice });
  }
}
