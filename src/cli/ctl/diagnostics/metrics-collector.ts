/** Adds what the gRPC API does not report to each member's status: metrics, repair progress and certificate expiry. */
import { performance } from 'node:perf_hooks';
import { thresholds } from '../../../diagnosis/thresholds.js';
import { type Expirations, parseSamples, vitalsOf } from '../../../diagnosis/vitals.js';
import { fetchPage, fetchRepairProgress } from '../metrics.js';
import type { Session } from '../session.js';
import { counterSampleOf } from './counter-sample.js';
import { presentedExpirations } from './expirations.js';
import type { MemberInfo } from './member-info.js';

/** Rate-limits the handshakes of `top`, because a member may log each one that it rejects. */
const handshakeIntervalMs = 15_000;
const shortTimeoutMs = 500;
/** Fetching the metrics over a new TLS connection takes about this many round trips, due to TCP slow start. */
const roundTrips = 10;

export class MetricsCollector {
  readonly #session: Session;
  readonly #timeoutMs: number;
  readonly #expiryCache = new Map<bigint, { readonly atMs: number; readonly found: Promise<Expirations> }>();

  constructor(session: Session, timeoutMs: number) {
    this.#session = session;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the members with metrics added, if their client ports serve metrics. */
  collect(members: readonly MemberInfo[]): Promise<readonly MemberInfo[]> {
    return Promise.all(members.map((member) => this.#collectOne(member)));
  }

  async #collectOne(member: MemberInfo): Promise<MemberInfo> {
    const { status, endpoint, fault } = member;
    const defaultMs = this.#timeoutMs + Math.round(roundTrips * Math.min(member.tookMs, thresholds.responseMs));
    const getRepair = (timeoutMs = defaultMs) => fetchRepairProgress(this.#session, endpoint, timeoutMs);
    if (status === undefined) {
      // A member serves HTTP but not gRPC during a repair. Use a short timeout if the status request has already timed out.
      const repair = await getRepair(fault === '' ? shortTimeoutMs : undefined);
      if (repair !== undefined || fault === '') return { ...member, repair };
    }
    const page = status && (await fetchPage(this.#session, endpoint, '/metrics', defaultMs).catch(() => undefined));
    const samplesOf = parseSamples(page ?? '');
    const vitals = vitalsOf(samplesOf);
    const hasExpiryMetrics = Object.keys(vitals.certificates ?? {}).length > 0;
    const certificates = hasExpiryMetrics ? (vitals.certificates ?? {}) : await this.#probeExpiry(member);
    const repair = vitals.repairing === 1 ? await getRepair() : undefined;
    return {
      ...member,
      repair,
      vitals: { ...vitals, certificates },
      ...releaseIn(page),
      ...(page && { counters: counterSampleOf(samplesOf) }),
    };
  }

  /** Reads expiry times from TLS handshakes: etcd has no such metric, and an expired certificate blocks metrics. */
  #probeExpiry({ id, endpoint, peerUrls: [peerUrl] }: MemberInfo): Promise<Expirations> {
    const [atMs, known] = [performance.now(), this.#expiryCache.get(id)];
    if (known !== undefined && atMs - known.atMs < handshakeIntervalMs) return known.found;
    const found = presentedExpirations(this.#session, { client: endpoint, peer: peerUrl }, this.#timeoutMs);
    this.#expiryCache.set(id, { atMs, found });
    return found;
  }
}

export function releaseIn(page = ''): Pick<MemberInfo, 'release'> {
  const label = (metric: string, name: string) => parseSamples(page)(metric)[0]?.[0][name];
  const [own, etcd] = [label('quorate_build_info', 'version'), label('etcd_server_version', 'server_version')];
  if (own !== undefined) return { release: `Quorate ${own}` };
  return etcd === undefined ? {} : { release: `etcd ${etcd}` };
}
