/** Feature gates, which toggle alpha and beta features: `--feature-gates A=true,B=false`. */

import { closestName } from '../../base/text/closest-name.js';
import { type Parsed, parseBoolean, parsed, parseFailure, quote } from '../../base/text/go-text.js';

export type Stage = 'ALPHA' | 'BETA';

/** `AllAlpha` and `AllBeta` set every gate of their stage. */
export const featureGates = {
  AllAlpha: { stage: 'ALPHA', fallback: false },
  AllBeta: { stage: 'BETA', fallback: false },
  CompactHashCheck: { stage: 'ALPHA', fallback: false },
  FastLeaseKeepAlive: { stage: 'BETA', fallback: true },
  InitialCorruptCheck: { stage: 'ALPHA', fallback: false },
  LeaseCheckpoint: { stage: 'ALPHA', fallback: false },
  LeaseCheckpointPersist: { stage: 'ALPHA', fallback: false },
  PriorityRequest: { stage: 'ALPHA', fallback: false },
  SetMemberLocalAddr: { stage: 'ALPHA', fallback: false },
  StopGRPCServiceOnDefrag: { stage: 'ALPHA', fallback: false },
  TxnModeWriteWithSharedBuffer: { stage: 'BETA', fallback: true },
} as const satisfies Record<string, { stage: Stage; fallback: boolean }>;

export type FeatureName = keyof typeof featureGates;
/** Holds only the gates that were set, by name or through `AllAlpha` and `AllBeta`. */
export type FeatureGates = Partial<Record<FeatureName, boolean>>;

export const featureNames = Object.keys(featureGates) as FeatureName[];

const isFeature = (name: string): name is FeatureName => Object.hasOwn(featureGates, name);

export function featureEnabled(gates: FeatureGates, name: FeatureName): boolean {
  return gates[name] ?? featureGates[name].fallback;
}

/**
 * Parses `A=true,B=false`, and adds it to the gates set `before`. A gate set by name overrides `AllAlpha` and `AllBeta`,
 * in any order.
 */
export function parseFeatureGates(text: string, before: FeatureGates): Parsed<FeatureGates> {
  const named = parseNamed(text);
  if (!named.ok) return named;
  const gates = { ...before, ...named.value };
  for (const name of featureNames) {
    const all = featureGates[name].stage === 'ALPHA' ? named.value.AllAlpha : named.value.AllBeta;
    if (all !== undefined) gates[name] ??= all;
  }
  return parsed(gates);
}

/** Returns the gates that a `--feature-gates` value names explicitly. */
export function namedGates(text: string): readonly string[] {
  const named = parseNamed(text);
  return named.ok ? Object.keys(named.value) : [];
}

function parseNamed(text: string): Parsed<FeatureGates> {
  const named = new Map<string, boolean>();
  for (const item of text.split(',')) {
    if (item === '') continue;
    const equals = item.indexOf('=');
    const name = (equals < 0 ? item : item.slice(0, equals)).trim();
    if (equals < 0) return parseFailure(`missing bool value for ${name}`);
    const value = item.slice(equals + 1).trim();
    const on = parseBoolean(value);
    if (on === undefined) {
      return parseFailure(
        `invalid value of ${name}=${value}, err: strconv.ParseBool: parsing ${quote(value)}: invalid syntax`,
      );
    }
    named.set(name, on);
  }
  const unknown = [...named.keys()].find((name) => !isFeature(name));
  if (unknown !== undefined)
    return parseFailure(`unrecognized feature gate: ${unknown}`, closestName(unknown, featureNames));
  return parsed(Object.fromEntries(named));
}

/** Prints `A=true,B=false`, sorted by name. */
export function printFeatureGates(gates: FeatureGates): string {
  return Object.entries(gates)
    .map(([name, on]) => `${name}=${on}`)
    .sort()
    .join(',');
}
