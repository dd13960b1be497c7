// @ts-check
/** Puts code around the server's methods from outside, so that the server itself contains nothing of it. */

/**
 * @template T
 * @typedef {T extends (...args: infer Args) => infer Result ? { args: Args, result: Result } : never} Signature
 */

/**
 * Replaces a method by `wrapper`, which gets a function that makes the original call. Throws if there is no such method,
 * so that a failpoint cannot silently disappear in a refactoring.
 *
 * @template {object} Owner
 * @template {keyof Owner & string} Name
 * @param {Owner} owner A prototype, or a single object.
 * @param {Name} name
 * @param {(
 *   proceed: (...other: Signature<Owner[Name]>['args'] | []) => Signature<Owner[Name]>['result'],
 *   args: Signature<Owner[Name]>['args'],
 *   self: Owner,
 * ) => Signature<Owner[Name]>['result']} wrapper `proceed` passes on the same arguments, unless it is given others.
 */
export function around(owner, name, wrapper) {
  const original = owner[name];
  if (typeof original !== 'function')
    throw new Error(`a failpoint needs the method ${owner.constructor.name}.${name}, which no longer exists`);
  /** @type {(this: Owner, ...args: Signature<Owner[Name]>['args']) => unknown} */
  const wrapped = function (...args) {
    return wrapper((...other) => original.apply(this, other.length > 0 ? other : args), args, this);
  };
  Object.defineProperty(owner, name, { value: wrapped, writable: true, configurable: true });
}

/**
 * @template {object} Owner
 * @param {Owner} owner
 * @param {keyof Owner & string} name
 * @param {{ before?: { hit(): unknown }, after?: { hit(): unknown } }} failpoints
 */
export function surround(owner, name, { before, after }) {
  around(owner, name, (proceed) => {
    before?.hit();
    const result = proceed();
    after?.hit();
    return result;
  });
}

/**
 * Returns a function that tells whether a call of this method is on the stack.
 *
 * @template {object} Owner
 * @param {Owner} owner
 * @param {keyof Owner & string} name
 */
export function during(owner, name) {
  let depth = 0;
  around(owner, name, (proceed) => {
    depth++;
    try {
      return proceed();
    } finally {
      depth--;
    }
  });
  return () => depth > 0;
}
