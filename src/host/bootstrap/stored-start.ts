/** Asks the peers whether a restored directory, or one that lacks the configured peers, may start. */
import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import type { Member } from '../../cluster/member.js';
import {
  decideStoredStart,
  listensForCallers,
  objectingCallers,
  type PeerReport,
  peersToAsk,
  type StoredDecision,
  type StoredStart,
  storedPeers,
} from '../../cluster/stored-start.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { listenForCalls } from './listen-time.js';
import {
  describeCaller,
  type EarlyPorts,
  reportOf,
  serveAsMisplaced,
  serveAsRestored,
  serveAsStarting,
} from './peer-states.js';
import { peerTimeoutMs } from './start-checks.js';

/** How long a restored member waits for the rest of its peers once a majority has responded. They may be starting. */
const graceMs = 3000;
const pauseMs = 200;
const firstReportMs = 5000;
const reportIntervalMs = 30_000;

export interface StoredStartDeps {
  readonly log: Logger;
  readonly dialing: SecureDialing;
  readonly ports: EarlyPorts;
  /** `--force-new-cluster`, which needs no majority. */
  readonly forceNewCluster: boolean;
  /** `--allow-absent-members`. */
  readonly allowsAbsent: boolean;
  /** How long a sole member listens for a cluster that still calls it. */
  readonly listenMs: number;
}

/** Resolves once the member may start. Rejects if it must not. */
export async function checkStoredStart(start: StoredStart, deps: StoredStartDeps): Promise<void> {
  await askPeers(start, deps);
  if (deps.listenMs > 0 && !deps.forceNewCluster && listensForCallers(start)) await listenForCallers(start, deps);
}

async function listenForCallers(start: StoredStart, { ports, listenMs }: StoredStartDeps): Promise<void> {
  const callers = start.isRestored ? serveAsRestored(ports, start) : serveAsStarting(ports, start);
  await listenForCalls(listenMs, ports);
  const names = objectingCallers(start, callers()).map(describeCaller).join(' and ');
  if (names === '') return;
  const toJoin = 'To join them, see "Replace a member" in docs/how-to/recovery.md';
  throw start.isRestored
    ? new Unservable(
        `this member was restored from a backup, but the other members still run with their own data: ${names} are calling it`,
        `to go back to the backup, stop all members first, replicas included. ${toJoin}`,
      )
    : new Unservable(
        `this data directory belongs to another cluster (${idToHex(start.clusterId)}) than ${names}, which expect a member at this peer URL`,
        `check --data-dir and the volume that is mounted there. To serve this directory's data instead, stop them, or remove this address from their cluster. ${toJoin}`,
      );
}

async function askPeers(start: StoredStart, deps: StoredStartDeps): Promise<void> {
  const peers = peersToAsk(start);
  if (peers.length === 0) return;
  if (start.isRestored) serveAsRestored(deps.ports, start);
  else serveAsStarting(deps.ports, start);
  const mayOmitPeers = deps.forceNewCluster || (deps.allowsAbsent && !start.isRestored);
  const startedMs = performance.now();
  let reportAtMs = firstReportMs;
  for (; ; await sleep(pauseMs)) {
    // The timeout grows, to allow for a slow name server.
    const timeoutMs = peerTimeoutMs + Math.min(Math.round(performance.now() - startedMs), reportIntervalMs);
    const reports = await reportsOf(peers, { timeoutMs, dialing: deps.dialing });
    const decision = decideStoredStart(start, reports);
    if ('cluster' in decision) throw rejection(start, decision);
    if (decision.kind === 'restoredApart' && !deps.forceNewCluster) throw apartError(decision.missing);
    const elapsedMs = performance.now() - startedMs;
    const expectsMore =
      start.isRestored && elapsedMs < graceMs && storedPeers(start).some((peer) => !reports.has(peer));
    if (!expectsMore && (decision.kind === 'start' || mayOmitPeers)) return;
    if (decision.kind !== 'wait' || elapsedMs < reportAtMs) continue;
    reportAtMs = elapsedMs + reportIntervalMs;
    const pending = decision.pending.map((peer) => explain(peer, reports.get(peer)));
    reportWaiting(start, pending, deps);
  }
}

function reportWaiting(start: StoredStart, pending: readonly string[], { log, ports }: StoredStartDeps): void {
  if (start.isRestored) {
    log.warn('this member was restored from a backup; waiting for a majority of its cluster', {
      'waiting-for': pending,
      'what-to-do': 'restore the same backup on every voter, with the same flags, and start them',
    });
    return;
  }
  serveAsMisplaced(ports);
  log.warn(
    'this data directory has another address and none of the peers in --initial-cluster; waiting for them to confirm that it is not in the place of their member',
    {
      'waiting-for': pending,
      'what-to-do':
        'check --data-dir and the volume that is mounted there, and start the other members. If this is the right data, take them out of --initial-cluster, or start with --allow-absent-members. If it is left from a trial run, empty it to join them',
    },
  );
}

async function reportsOf(peers: readonly Member[], http: Parameters<typeof reportOf>[1]) {
  const reports = new Map<Member, PeerReport>();
  const ask = async (peer: Member) => {
    const report = await reportOf(peer, http);
    if (report !== undefined) reports.set(peer, report);
  };
  await Promise.all(peers.map(ask));
  return reports;
}

function explain({ name, peerUrls }: Member, report: PeerReport | undefined): string {
  const reasons = {
    running: 'it runs another cluster',
    restored: 'it was restored from another backup, or with other flags',
    empty: 'it has no data',
  };
  return `${name} (${peerUrls.join(', ')}): ${report === undefined ? 'no response, or it waits too' : reasons[report.kind]}`;
}

function apartError(missing: readonly Member[]): Unservable {
  return new Unservable(
    `this member was restored from a backup without ${missing.map(({ name }) => name).join(', ')}, which --initial-cluster names, so it would serve a separate cluster`,
    'to restore a cluster, restore every voter again, each with its --name and --initial-advertise-peer-urls, and with all of them in --initial-cluster; see docs/how-to/restore.md. To serve the backup without the others, take them out of --initial-cluster',
  );
}

function rejection(start: StoredStart, decision: Extract<StoredDecision, { cluster: unknown }>): Unservable {
  const { cluster, own } = decision;
  const others = cluster.members.filter((member) => member !== own).flatMap(({ clientUrls }) => clientUrls);
  const ctl = shellCommand('quoratectl', { endpoints: others.join() || 'URL' });
  const removeStep = own === undefined ? '' : `${shellCommand(`${ctl} member remove`, idToHex(own.id))}, then `;
  const advice = `if the others have a quorum, run on one of them: ${removeStep}${ctl} member add; start this one on an empty directory with --initial-cluster-state=existing`;
  if (decision.kind === 'restoredTwice')
    return new Unservable(
      `member ${idToHex(start.memberId)} has run in this cluster since the backup was restored, so starting it from the backup again would lose writes that it acknowledged`,
      advice,
    );
  if (start.isRestored)
    return new Unservable(
      `this member was restored from a backup, but the other members still run as cluster ${idToHex(cluster.id)} with their own data`,
      `to go back to the backup, stop and restore all members. To keep their data, ${advice}`,
    );
  return new Unservable(
    `this data directory belongs to another cluster (${idToHex(start.clusterId)}) than the peers in --initial-cluster, whose cluster ${idToHex(cluster.id)} has a member at this peer URL`,
    "check --data-dir and the volume that is mounted there. To serve this directory's data instead, take the other cluster's members out of --initial-cluster. To join them, keep this directory, and see docs/how-to/recovery.md on replacing a member",
  );
}
