/**
 * Users or roles by their names, which are [raw text](../wire/proto/raw-text.ts).
 *
 * Clients see a name that is not UTF-8 with U+FFFD for its invalid bytes, and can send it only in that form. So a
 * lookup by that form succeeds too, as it did in the entries that released versions have applied.
 */
import { text } from '../base/bytes.js';
import { hasRawBytes, rawBytes } from '../wire/proto/raw-text.js';

export const displayName = (name: string): string => (hasRawBytes(name) ? text(rawBytes(name)) : name);

export class NameMap<Value> extends Map<string, Value> {
  override get(name: string): Value | undefined {
    return super.get(this.keyOf(name));
  }

  override has(name: string): boolean {
    return super.has(this.keyOf(name));
  }

  override delete(name: string): boolean {
    return super.delete(this.keyOf(name));
  }

  /** Of several names that look alike, the last one counts. */
  keyOf(name: string): string {
    if (super.has(name) || !name.includes('\ufffd')) return name;
    const lookalikes = [...this.keys()].filter((key) => displayName(key) === name);
    return lookalikes.sort().at(-1) ?? name;
  }
}
