/**
 * `/quorate/quota-room`: the enforced quota rules and the usage of each prefix that the caller may fully read or write
 * to. This leaks nothing, because a rejected write reveals the same figures.
 */
import { base64Encode } from '@bufbuild/protobuf/wire';
import { type Bytes, noBytes, startsWith, utf8 } from '../../base/bytes.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import type { Work } from '../../base/tasks/work.js';
import { exceptedPrefixes, isForClients } from '../../quotas/rules.js';
import { intersectRanges } from './key-tree.js';
import { covers, type KeyView, type KeyViewDeps } from './key-view.js';

export type Headroom = {
  readonly limits: readonly {
    readonly rule: number;
    readonly prefix: string;
    readonly eachChild: boolean;
    /** The exempt prefixes, in full. */
    readonly except: readonly string[];
    readonly limit: (typeof prefixLimits)[number];
    readonly max: number;
  }[];
  readonly tenants: readonly (readonly [prefixBase64: string, keys: number, liveBytes: number])[];
  /** The caller's own limits of `requestsPerSecond`. */
  readonly rates: readonly { readonly rule: number; readonly max: number }[];
};

const prefixLimits = ['keys', 'liveBytes', 'bytesPerSecond'] as const;
const tenantsPerSlice = 2000;
const rangeOf = (start: Bytes) => ({ start, end: endOfPrefix(start) });

export const headroomView: KeyView = (deps, query, done) => {
  deps.taskQueue.compute(
    () => headroomOf(deps, query.get('under') ?? noBytes),
    (json) => done({ json }),
    deps.usage,
  );
};

function* headroomOf({ quotas, readable, writer }: KeyViewDeps, under: Bytes): Work<Headroom> {
  const overlaps = (prefix: Bytes) => startsWith(prefix, under) || startsWith(under, prefix);
  const isPartlyVisible = (prefix: Bytes) =>
    overlaps(prefix) && [...intersectRanges(readable, rangeOf(prefix))].length > 0;
  const isWritable = (prefix: Bytes) =>
    [...intersectRanges(readable, rangeOf(prefix))].some(({ start }) => writer?.mayPut(start));
  const isVisible = (prefix: Bytes) => overlaps(prefix) && (covers(readable, rangeOf(prefix)) || isWritable(prefix));
  const limits = (quotas?.rules ?? []).flatMap((rule) => {
    const eachChild = rule.subject === 'eachChildOf';
    if (rule.warnOnly || isForClients(rule) || !(eachChild ? isPartlyVisible : isVisible)(utf8(rule.name))) return [];
    const except = exceptedPrefixes(rule).filter((prefix) => isPartlyVisible(utf8(prefix)));
    return prefixLimits
      .filter((limit) => rule[limit] < Infinity)
      .map((limit) => ({ rule: rule.number, prefix: rule.name, eachChild, except, limit, max: rule[limit] }));
  });
  const tenants: Headroom['tenants'][number][] = [];
  for (const [at, { name, keys, liveBytes }] of (quotas?.prefixTenants ?? []).entries()) {
    if (isVisible(name)) tenants.push([base64Encode(name), keys, liveBytes]);
    if (at % tenantsPerSlice === 0) yield;
  }
  const rates = (writer?.user?.rules ?? [])
    .filter((rule) => !rule.warnOnly && rule.requestsPerSecond < Infinity)
    .map((rule) => ({ rule: rule.number, max: rule.requestsPerSecond }));
  return { limits, tenants, rates };
}
