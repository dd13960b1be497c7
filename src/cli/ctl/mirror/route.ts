/** What a mirror copies, and where to. */
import { type Bytes, concatBytes, noBytes, plainBytes, startsWith } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { type Span, spanOf } from '../../../client/kv/keys.js';
import { kvService } from '../../../gen/api.js';

export interface Side {
  readonly cluster: Pick<Caller, 'call'>;
  readonly prefix: Bytes;
}

export interface Route {
  readonly source: Side;
  readonly destination: Side;
}

export const rangeOf = ({ prefix }: Side): Span => spanOf({ prefix }, noBytes);

export const countKeys = (side: Side) => side.cluster.call(kvService.range, { ...rangeOf(side), countOnly: true });

export const covers = ({ prefix }: Side, key: Bytes): boolean => startsWith(key, prefix);

export const destinationKey = ({ source, destination }: Route, key: Bytes): Bytes =>
  concatBytes([destination.prefix, key.subarray(source.prefix.length)]);

export const sourceKey = ({ source, destination }: Route, key: Bytes): Bytes =>
  concatBytes([source.prefix, key.subarray(destination.prefix.length)]);

/** Returns a key as a string for maps and sets. `keyOf` is the inverse. */
export const nameOf = (key: Bytes): string => Buffer.from(key).toString('latin1');

export const keyOf = (name: string): Bytes => plainBytes(Buffer.from(name, 'latin1'));

/** For `catch`: ignores that the user lacks a permission, and rethrows any other error. */
export function ignoreDenial(cause: unknown): undefined {
  if (cause instanceof EtcdError && cause.is('permissionDenied')) return undefined;
  throw cause;
}
