/** Transaction conditions on a key, or on every key in a range. */
import type { Init } from '../../base/message-table.js';
import { type Compare, CompareCompareResult, CompareCompareTarget } from '../../gen/api.js';
import type { Codec } from './codec.js';
import type { Span } from './keys.js';

/** A transaction condition, such as `etcd.at('config/colour').version.equals(0)`. */
export interface Comparison {
  readonly compare: Init<Compare>;
}

/** A property of a key that a transaction can compare. */
export class Property<Value> {
  readonly #compare: (value: Value) => Init<Compare>;

  constructor(compare: (value: Value) => Init<Compare>) {
    this.#compare = compare;
  }

  equals(value: Value): Comparison {
    return this.#is(CompareCompareResult.EQUAL, value);
  }

  notEquals(value: Value): Comparison {
    return this.#is(CompareCompareResult.NOT_EQUAL, value);
  }

  greaterThan(value: Value): Comparison {
    return this.#is(CompareCompareResult.GREATER, value);
  }

  lessThan(value: Value): Comparison {
    return this.#is(CompareCompareResult.LESS, value);
  }

  #is(result: CompareCompareResult, value: Value): Comparison {
    return { compare: { ...this.#compare(value), result } };
  }
}

const { VERSION, CREATE, MOD, VALUE, LEASE } = CompareCompareTarget;

export function versionAt(span: Span): Property<number> {
  return new Property((version) => ({ ...span, target: VERSION, version }));
}

export function createRevisionAt(span: Span): Property<number> {
  return new Property((createRevision) => ({ ...span, target: CREATE, createRevision }));
}

export function modRevisionAt(span: Span): Property<number> {
  return new Property((modRevision) => ({ ...span, target: MOD, modRevision }));
}

export function valueAt<Written>(span: Span, codec: Codec<Written, unknown>): Property<Written> {
  return new Property((value) => ({
    ...span,
    target: VALUE,
    value: codec.encodeCompared?.(value) ?? codec.encode(value),
  }));
}

export function leaseAt(span: Span): Property<bigint> {
  return new Property((lease) => ({ ...span, target: LEASE, lease }));
}
