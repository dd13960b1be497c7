/**
 * Warns before a bulk write that is expected to exceed a quota. It never blocks the write, because other clients change
 * the usage concurrently. It stays silent if the endpoint does not report quotas.
 */
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { visibleText } from '../../base/text/visible-text.js';
import { EtcdError } from '../../client/errors.js';
import { spanOf } from '../../client/kv/keys.js';
import { pagesOf } from '../../client/kv/pages.js';
import { amountText, ruleText } from '../../diagnosis/quotas.js';
import { type KeyValue, kvService } from '../../gen/api.js';
import type { Headroom } from '../../http/ui-api/headroom-view.js';
import { marginOf } from '../../quotas/tenant.js';
import type { Write } from './batch-writer.js';
import { lookUp, runSteps } from './bulk/txn-steps.js';
import { QuorateApi } from './quorate-api.js';
import type { Session } from './session.js';

export const forecastTimeoutMs = 2000;
/** The approximate overhead of a stored key-value pair. */
const pairOverheadBytes = 12;
const lookupBatchSize = 64;
const warningsMax = 10;
const warningPrefix = 'Warning: a quota is expected to stop this:';

export interface PlannedWrite extends Write {
  /** A key that the same txn deletes or (in a small txn) requires. Its tenants may then use their quota margin. */
  readonly source?: { readonly key: Bytes; readonly isDeleted: boolean } | undefined;
}

type Limit = Headroom['limits'][number];
type Usage = { keys: number; liveBytes: number };
type Cluster = Parameters<typeof pagesOf>[0];

/** Decodes a key to one character per byte, so that string prefix tests match byte prefixes. */
const latin1Of = (key: Bytes): string => Buffer.from(key).toString('latin1');
export const sizeOf = (key: Bytes, pair: { readonly value: Bytes } | undefined): number =>
  pair === undefined ? 0 : pairOverheadBytes + key.length + pair.value.length;

/** Projects each tenant's usage after a series of writes, and records the limits that would be exceeded. */
class Projection {
  readonly #limits: readonly Limit[];
  readonly #used = new Map<string, Usage>();
  readonly #initial: ReadonlyMap<string, Usage>;
  readonly #exceeded = new Map<string, { tenant: string; limit: Limit; needed: number }>();

  constructor({ limits, tenants }: Headroom) {
    const charsOf = (text: string) => latin1Of(utf8(text));
    this.#limits = limits.map((each) => ({ ...each, prefix: charsOf(each.prefix), except: each.except.map(charsOf) }));
    this.#initial = new Map(tenants.map(([name, keys, liveBytes]) => [atob(name), { keys, liveBytes }]));
  }

  add(key: string, growth: Usage, bytesPerSecond = 0, source?: PlannedWrite['source']): void {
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
        const isWithin = source !== undefined && latin1Of(source.key).startsWith(tenant);
        if (isWithin || growth.keys === 0) allowed += marginOf(name, max);
        // A move within a tenant is allowed even over quota, as long as usage does not grow.
        if (isWithin && source.isDeleted) allowed = Math.max(allowed, this.#initial.get(tenant)?.[name] ?? 0);
      }
      if (needed > allowed) this.#exceeded.set(`${rule} ${name} ${tenant}`, { tenant, limit, needed });
    }
  }

  /** Records a change in a key's size. A size of 0 means that the key does not exist. */
  resize(key: string, before: number, after: number, source?: PlannedWrite['source']): void {
    this.add(key, { keys: Math.sign(after) - Math.sign(before), liveBytes: after - before }, 0, source);
  }

  get warnings(): string[] {
    return [...this.#exceeded.values()].slice(0, warningsMax).map(({ tenant, needed, limit: { limit, max, rule } }) => {
      const name = visibleText(Buffer.from(tenant, 'latin1')) || '""';
      return `${warningPrefix} prefix ${name} needs ${amountText(limit, needed)}, but may use ${amountText(limit, max)} (${limit}, rule ${rule}).\n`;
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
  /** The common prefix of the written keys. */
  readonly under: Bytes;
  /** Lists the writes in order. It is called only if there is a quota, and then up to twice. */
  writes(): AsyncIterable<PlannedWrite>;
  /** The destination. Defaults to the session's cluster. */
  readonly target?: { readonly cluster: Cluster; get(path: string): Promise<unknown> };
}

async function fetchQuotas(session: Session, { under, target }: Omit<BulkWrite, 'writes'>): Promise<Headroom> {
  const path = `/quorate/quota-room?under=${Buffer.from(under).toString('hex').replace(/../g, '%$&')}`;
  const response = target?.get(path) ?? new QuorateApi(session, 'quotas').fetch('GET', path, forecastTimeoutMs);
  return { limits: [], tenants: [], rates: [], ...Object(await response.catch(() => undefined)) };
}

/** Returns true if a quota is expected to stop the write. */
export async function warnOfQuotas(session: Session, bulk: BulkWrite): Promise<boolean> {
  await session.channel();
  const quotas = await fetchQuotas(session, bulk);
  if (quotas.limits.every(({ limit }) => limit === 'bytesPerSecond')) return false;
  try {
    // Fast path: skip reading the destination if the writes fit even when every key is new.
    const worstCase = new Projection(quotas);
    for await (const { key, put } of bulk.writes()) worstCase.resize(latin1Of(key), 0, sizeOf(key, put));
    if (worstCase.warnings.length === 0) return false;
    const { warnings } = await project(quotas, bulk.writes(), bulk.target?.cluster ?? session.bulkCaller());
    for (const warning of warnings) session.output.err(warning);
    return warnings.length > 0;
  } catch (cause) {
    if (!(cause instanceof EtcdError)) throw cause;
    session.output.err(`Warning: cannot tell whether this fits the quotas: ${visibleText(cause.text)}\n`);
    return false;
  }
}

async function project(quotas: Headroom, writes: AsyncIterable<PlannedWrite>, cluster: Cluster): Promise<Projection> {
  const projection = new Projection(quotas);
  const add = async (batch: readonly PlannedWrite[]) => {
    const existing = await runSteps(lookUp(batch.map(({ key }) => key)), (txn) => cluster.call(kvService.txn, txn));
    for (const [at, { key, put, modRevision, source }] of batch.entries())
      if (modRevision !== 0 || existing[at] === undefined)
        projection.resize(latin1Of(key), sizeOf(key, existing[at]), sizeOf(key, put), source);
  };
  const batch: PlannedWrite[] = [];
  for await (const write of writes) if (batch.push(write) === lookupBatchSize) await add(batch.splice(0));
  await add(batch);
  return projection;
}

/** Warns if a load test would exceed a quota. Load tests put new keys under `prefix` and do not throttle themselves. */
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
        `${warningPrefix} your user needs ${load.perSecond}, but may use ${max} (requestsPerSecond, ${ruleText(rule)}).\n`,
      );
  const projection = new Projection(quotas);
  const bytes = pairOverheadBytes + under.length + load.bytesEach;
  projection.add(latin1Of(under), { keys: load.keys, liveBytes: load.keys * bytes }, load.perSecond * bytes);
  for (const warning of projection.warnings) session.output.err(warning);
}

export async function* pairsUnder(cluster: Cluster, prefix: Bytes): AsyncGenerator<KeyValue> {
  for await (const { kvs } of pagesOf(cluster, spanOf({ prefix }, noBytes), {})) yield* kvs;
}
