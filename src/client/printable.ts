/** Serializes IDs in hex, as `quoratectl` prints them, because `JSON.stringify` rejects `bigint`. */

/** Adds a non-enumerable `toJSON` method to an object, and returns the object. */
export function printable<Thing extends object>(object: Thing): Thing {
  return Object.defineProperty(object, 'toJSON', { value: () => jsonOf(object) });
}

export function jsonOf(object: object): object {
  const entries = Object.entries(object).map(([name, value]: [string, unknown]) => [
    name,
    typeof value === 'bigint' ? BigInt.asUintN(64, value).toString(16) : value,
  ]);
  return Object.fromEntries(entries) as object;
}
