/** Which keys a lock waits for. The locks themselves and the tools that list them share these rules. */

export type KeyFilter = (key: string) => boolean;

/** Accepts the keys that begin with `prefix` and have no further slash. */
export const childOf =
  (prefix: string): KeyFilter =>
  (key) =>
    key.startsWith(prefix) && !key.includes('/', prefix.length);

/** A lock, an election or a semaphore waits for older keys directly under its name. Nested keys do not block it. */
export const blockersOfLock = (name: string): KeyFilter => childOf(`${name}/`);

export const blockersOfReader = (name: string): KeyFilter => childOf(`${name}/write/`);

/** A writer also waits for a plain lock of the same name, as it does in Go. */
export function blockersOfWriter(name: string): KeyFilter {
  const filters = [childOf(`${name}/read/`), blockersOfReader(name), blockersOfLock(name)];
  return (key) => filters.some((filter) => filter(key));
}

/**
 * The values of a semaphore's keys. A key's initial value is the semaphore's size, which is stored nowhere else. The
 * key's owner writes `holds` to wake the next waiter. Up to 0.4.0, the first value was `waits`, even if the key got a
 * permit at once.
 */
export const permitValue = { ofSize: (size: number) => `size ${size}`, holds: 'holds' } as const;

/** Reads the value of a semaphore's key. Returns undefined for any other value. */
export function parsePermit(value: string): { readonly holds: boolean; readonly size: number | undefined } | undefined {
  const [found, size] = /^(?:waits|holds|size (\d+))$/.exec(value) ?? [];
  return found === undefined
    ? undefined
    : { holds: found === permitValue.holds, size: size ? Number(size) : undefined };
}
