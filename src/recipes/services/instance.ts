/**
 * Instances of a service as the cluster stores them. Keys and values are those of the package `naming/endpoints` of etcd's
 * Go client, so gRPC programs in Go find our instances, and we find theirs.
 *
 *     payments/10.0.0.7:8080   {"Op":0,"Addr":"10.0.0.7:8080","Metadata":{"zone":"a"}}
 */

import type { Pair } from '../../client/index.js';
import { jsonText } from '../json.js';
import { tryParseJson } from '../presence/json-of.js';

/** One registered server of a service. */
export interface Instance<Metadata = unknown> {
  /** The address of the instance, such as `10.0.0.7:8080`. */
  readonly address: string;
  /** The metadata that the instance registered. */
  readonly metadata: Metadata | undefined;
  /** The number of `use` calls from this process that are in flight to the instance. */
  readonly calls: number;
}

/** The mutable form of an instance, used internally. */
export interface LiveInstance<Metadata> extends Instance<Metadata> {
  metadata: Metadata | undefined;
  calls: number;
}

export function encodeEndpoint(address: string, metadata: unknown): string {
  return jsonText({ Op: 0, Addr: address, Metadata: metadata ?? null });
}

/** Parses an instance, or returns undefined if it is invalid. Reuses `old`, to keep its count of calls in flight. */
export function readInstance<Metadata>(
  pair: Pair,
  old: LiveInstance<Metadata> | undefined,
): LiveInstance<Metadata> | undefined {
  const { Addr: address, Metadata: metadata } =
    tryParseJson<{ Addr?: unknown; Metadata?: Metadata } | null>(pair) ?? {};
  if (typeof address !== 'string' || address === '') return undefined;
  if (old?.address !== address) return { address, metadata: metadata ?? undefined, calls: 0 };
  old.metadata = metadata ?? undefined;
  return old;
}
