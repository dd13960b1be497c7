// @ts-check
/**
 * Becomes a part of the packages, whose code says `instanceof AnyError` where the sources say `instanceof Error`, and
 * likewise for the other classes here.
 *
 * Jest and Vitest's VM pools run a test in a context that has its own built-in classes. What Node itself creates, such as
 * the error for a missing file, is not an instance of those.
 */
import { types } from 'node:util';

/** @type {(own: Function, isForeign: (value: object) => boolean) => object} */
const classOf = (own, isForeign) => ({
  [Symbol.hasInstance]: (/** @type {unknown} */ value) =>
    value instanceof own || (typeof value === 'object' && value !== null && isForeign(value)),
});

/** @type {(own: Function) => object} */
const errorClassOf = (own) => classOf(own, (value) => types.isNativeError(value) && value.name === own.name);

export const AnyError = /* @__PURE__ */ classOf(
  Error,
  (value) => types.isNativeError(value) || value instanceof DOMException,
);
export const AnyAggregateError = /* @__PURE__ */ errorClassOf(AggregateError);
export const AnyRangeError = /* @__PURE__ */ errorClassOf(RangeError);
export const AnyTypeError = /* @__PURE__ */ errorClassOf(TypeError);

/** It is checked for every key and value, so it has a function of its own, which V8 can inline. */
export const AnyUint8Array = {
  /** @param {unknown} value */
  [Symbol.hasInstance]: (value) =>
    value instanceof Uint8Array || (typeof value === 'object' && types.isUint8Array(value)),
};
