/**
 * Warns before a bulk write that a quota will stop. It only warns, because other clients change the usage meanwhile,
 * and it is silent if the endpoint does not report its quotas.
 */
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { visibleText } from '../../base/text/visible-text.js';
import { EtcdError } from '../../client/errors.js';
import { spanOf } from '../../client/kv/keys.js';
import { pagesOf } from '../../client/kv/pages.js';
import { amountText } from '../../diagnosis/quotas.js';
import { type KeyValue, kvService } from '../../gen/api.js';
import type { Headroom } from '../../http/ui-api/headroom-view.js';
import { marginOf } from '../../quotas/tenant.js';
import type { Write } from './batch-writer.js';
import { lookUp, runSteps } from './data/relocation.js';
import { QuorateApi } from './quorate-api.js';
import type { Session } from './session.js';

export const forecastTimeoutMs = 2000;
/** The approximate overhead of a stored key-value pair. */
const pairBytes = 12;
const lookUpsMax = 64;
const warningsMax = 10;
const warningStart = 'Warning: a quota is expected to stop this:';

export interface PlannedWrite extends Write {
  /** A key that the transaction deletes or, if it is small, requires. That key's tenants allow their margin. */
  readonly source?: { readonly key: Bytes; readonly isDeleted: boolean } | undefined;
}

type Limit = Headroom['limits'][number];
type Sizes = { keys: number; liveBytes: number };
type Cluster = Parameters<typeof pagesOf>[0];

/** Keys and prefixes have one character for each byte here. */
const chars = (key: Bytes): string => Buffer.from(key).toString('latin1');
export const sizeOf = (key: Bytes, pair: { readonly value: Bytes } | undefined): number =>
  pair === undefined ? 0 : pairBytes + key.length + pair.value.length;

/** What the tenants would use after some writes, and the limits that would reject one of them. */
class Projection {
  readonly #limits: readonly Limit[];
  readonly #used = new Map<string, Sizes>();
  readonly #initial: ReadonlyMap<string, Sizes>;
  readonly #exceeded = new Map<string, { tenant: string; limit: Limit; needed: number }>();

  constructor({ limits, tenants }: Headroom) {
    const charsOf = (text: string) => chars(utf8(text));
    this.#limits = limits.map((each) => ({ ...each, prefix: charsOf(each.prefix), except: each.except.map(charsOf) }));
    this.#initial = new Map(tenants.map(([name, keys, liveBytes]) => [atob(name), { keys, liveBytes }]));
  }

  add(key: string, growth: Sizes, bytesPerSecond = 0, source?: PlannedWrite['source']): void {
    const grown = new Set<string>();
    for (const limit of this.#limits) {
      const tenant = tenantOf(key, limit);
      if (tenant === undefined) continue;
      const used = this.#used.get(tenant) ?? { keys: 0, liveBytes: 0, ...this.#initial.get(tenant) };
      if (!grown.has(tenant)) {
        used.keys += growth.keys;
        used.liveBytes += growth.liveBytes;
        this.#used.set(tenant, used);
        grown.add(tenant);
      }
      const { limit: name, max, rule } = limit;
      if (name !== 'bytesPerSecond' && growth[name] <= 0) continue;
      const needed = name === 'bytesPerSecond' ? bytesPerSecond : used[name];
      let allowed = max;
      if (name !== 'bytesPerSecond') {
        const isWithin = source !== undefined && chars(source.key).startsWith(tenant);
        if (isWithin || growth.keys === 0) allowed += marginOf(name, max);
        // A move that adds nothing passes at any usage.
        if (isWithin && source.isDeleted) allowed = Math.max(allowed, this.#initial.get(tenant)?.[name] ?? 0);
      }
      if (needed > allowed) this.#exceeded.set(`${rule} ${name} ${tenant}`, { tenant, limit, needed });
    }
  }

  /** A size of 0 means that the key does not exist. */
  resize(key: string, before: number, after: number, source?: PlannedWrite['source']): void {
    this.add(key, { keys: Math.sign(after) - Math.sign(before), liveBytes: after - before }, 0, source);
  }

  get warnings(): string[] {
    return [...this.#exceeded.values()].slice(0, warningsMax).map(({ tenant, needed, limit: { limit, max, rule } }) => {
      const name = visibleText(Buffer.from(tenant, 'latin1')) || '""';
      return `${warningStart} prefix ${name} needs ${amountText(limit, needed)}, but may use ${amountText(limit, max)} (${limit}, rule ${rule}).\n`;
    });
  }
}

function tenantOf(key: string, { prefix, eachChild, except }: Limit): string | undefined {
  if (!key.startsWith(prefix)) return undefined;
  if (!eachChild) return prefix;
  const child = key.slice(0, key.indexOf(prefix.slice(-1), prefix.length) + 1);
  return child === '' || except.includes(child) ? undefined : child;
}

export interface BulkWrite {
  /** The prefix of all keys that it puts. */
  readonly under: Bytes;
  /** Lists the writes in order. It is called only if there is a quota, and then up to twice. */
  writes(): AsyncIterable<PlannedWrite>;
  /** By default, the session's cluster. */
  readonly target?: { readonly cluster: Cluster; get(path: string): Promise<unknown> };
}

async function fetchQuotas(session: Session, { under, target }: Omit<BulkWrite, 'writes'>): Promise<Headroom> {
  const path = `/quorate/quota-room?under=${Buffer.from(under).toString('hex').replace(/../g, '%$&')}`;
  const response = target?.get(path) ?? new QuorateApi(session, 'quotas').fetch('GET', path, forecastTimeoutMs);
  return { limits: [], tenants: [], rates: [], ...Object(await response.catch(() => undefined)) };
}

export async function warnOfQuotas(session: Session, bulk: BulkWrite): Promise<void> {
  await session.channel();
  const quotas = await fetchQuotas(session, bulk);
  if (quotas.limits.every(({ limit }) => limit === 'bytesPerSecond')) return;
  try {
    // If it fits even with every key new, the destination need not be read.
    const worstCase = new Projection(quotas);
    for await (const { key, put } of bulk.writes()) worstCase.resize(chars(key), 0, sizeOf(key, put));
    if (worstCase.warnings.length === 0) return;
    const { warnings } = await project(quotas, bulk.writes(), bulk.target?.cluster ?? session.bulkCaller());
    for (const warning of warnings) session.output.err(warning);
  } catch (cause) {
    if (!(cause instanceof EtcdError)) throw cause;
    session.output.err(`Warning: cannot tell whether this fits the quotas: ${visibleText(cause.text)}\n`);
  }
}

async function project(quotas: Headroom, writes: AsyncIterable<PlannedWrite>, cluster: Cluster): Promise<Projection> {
  const projection = new Projection(quotas);
  const add = async (batch: readonly PlannedWrite[]) => {
    const existing = await runSteps(lookUp(batch.map(({ key }) => key)), (txn) => cluster.call(kvService.txn, txn));
    for (const [at, { key, put, modRevision, source }] of batch.entries())
      if (modRevision !== 0 || existing[at] === undefined)
        projection.resize(chars(key), sizeOf(key, existing[at]), sizeOf(key, put), source);
  };
  const batch: PlannedWrite[] = [];
  for await (const write of writes) if (batch.push(write) === lookUpsMax) await add(batch.splice(0));
  await add(batch);
  return projection;
}

/** Warns before a load test, which puts new keys under a prefix and does not slow down to a rate. */
export async function warnOfLoad(
  session: Session,
  prefix: string,
  load: { readonly keys: number; readonly bytesEach: number; readonly perSecond: number },
): Promise<void> {
  const under = utf8(prefix);
  const quotas = await fetchQuotas(session, { under });
  for (const { rule, max } of quotas.rates)
    if (load.perSecond > max)
      session.output.err(
        `${warningStart} your user needs ${load.perSecond}, but may use ${max} (requestsPerSecond, rule ${rule}).\n`,
      );
  const projection = new Projection(quotas);
  const bytes = pairBytes + under.length + load.bytesEach;
  projection.add(chars(under), { keys: load.keys, liveBytes: load.keys * bytes }, load.perSecond * bytes);
  for (const warning of projection.warnings) session.output.err(warning);
}

export async function* pairsUnder(cluster: Cluster, prefix: Bytes): AsyncGenerator<KeyValue> {
  for await (const { kvs } of pagesOf(cluster, spanOf({ prefix }, noBytes), {})) yield* kvs;
}
