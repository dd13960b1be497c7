/** Finds out who responds at a member's peer URLs, and holds back or stops a process that is not the one. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import type { Storage } from '../../disk/storage.js';
import type { HttpHead } from '../../http/message.js';
import { request } from '../../net/http-client.js';
import { parseCluster } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import {
  type ConfiguredMember,
  type CopyCheckDeps,
  checkPlacement,
  originalRunsError,
  type Responder,
} from './copied-directory.js';
import { type EarlyPorts, serveAsMisplaced, serveAsStarting } from './peer-states.js';
import { clusterSeenBy, peerTimeoutMs } from './start-checks.js';

/** Has a random value, by which a member recognizes its own request. */
const probeHeader = 'x-quorate-own-address';
/** Short, because it delays each restart of a member that cannot reach its own URL. A member that has to wait allows more. */
const firstTimeoutMs = 1000;
const pauseMs = 1000;
const reportIntervalMs = 30_000;

export interface OwnAddressDeps {
  readonly log: Logger;
  readonly dialing: SecureDialing;
  readonly ports: EarlyPorts;
  readonly listenPeerUrls: readonly string[];
}

export class OwnAddress {
  /** The values of the probes that have not arrived at this process. */
  readonly #unseen = new Set<string>();
  /** True until a response has shown who is at the member's address. */
  #isWatching = false;

  constructor(private readonly deps: OwnAddressDeps) {}

  /** Call this with each request on the peer port. */
  notice({ headers }: HttpHead): void {
    if (this.#unseen.size > 0) this.#unseen.delete(headers[probeHeader] ?? '');
  }

  /** Resolves once the member list has this member's address. Rejects if the directory is a copy. */
  async waitUntilListed(storage: Pick<Storage, 'identity' | 'values'>, configured: ConfiguredMember): Promise<void> {
    const { log, ports } = this.deps;
    let reportAtMs = 0;
    for (let timeoutMs = firstTimeoutMs; ; timeoutMs = peerTimeoutMs) {
      const placement = await checkPlacement(
        storage,
        configured,
        this.#checkDeps(storage.identity.clusterId, timeoutMs),
      );
      if (placement.kind === 'start') {
        this.#isWatching = !placement.isProven;
        return;
      }
      if (performance.now() >= reportAtMs) {
        reportAtMs = performance.now() + reportIntervalMs;
        serveAsMisplaced(ports);
        log.error(`not starting yet: ${placement.reason}`, { 'what-to-do': placement.advice });
      }
      await sleep(pauseMs);
    }
  }

  /**
   * A clone that has all the flags of its original looks like that while it is down. So a member that got no response
   * at its own address goes on asking while it runs. Rejects if another process turns up there.
   */
  async watch(clusterId: ClusterId, currentEntry: () => Member | undefined): Promise<void> {
    while (this.#isWatching) {
      const entry = currentEntry();
      if (entry === undefined) return;
      const responder = await this.#responderAt(entry, clusterId, peerTimeoutMs);
      if (!this.#isWatching || responder === 'self') return;
      if (responder === 'other') throw originalRunsError(entry);
      await sleep(pauseMs, undefined, { ref: false });
    }
  }

  stopWatching(): void {
    this.#isWatching = false;
  }

  #checkDeps(clusterId: ClusterId, timeoutMs: number): CopyCheckDeps {
    const { log, dialing, ports } = this.deps;
    return {
      log,
      clusterSeenBy: (peer) => clusterSeenBy(peer, dialing),
      responderAt: (member) => {
        // This also keeps members that start together from waiting for each other's list.
        serveAsStarting(ports, (head) => this.notice(head));
        return this.#responderAt(member, clusterId, timeoutMs);
      },
    };
  }

  async #responderAt(member: Member, clusterId: ClusterId, timeoutMs: number): Promise<Responder> {
    const { dialing, listenPeerUrls } = this.deps;
    // No other process can have an address that this one has bound.
    if (member.peerUrls.some((url) => listenPeerUrls.includes(url))) return 'self';
    const probe = async (url: string): Promise<Responder> => {
      const value = randomUUID();
      this.#unseen.add(value);
      const head = { method: 'GET', path: '/members', headers: { [probeHeader]: value } };
      const response = await request(url, { ...head, timeoutMs, dialing }).catch(() => undefined);
      if (!this.#unseen.delete(value)) return 'self';
      const cluster = response && parseCluster(response);
      if (cluster?.ok && cluster.value.id === clusterId) return 'other';
      throw new Error('no member responds');
    };
    return Promise.any(member.peerUrls.map(probe)).catch(() => 'nobody');
  }
}
