/**
 * Users or roles by their names, which are [raw text](../wire/proto/raw-text.ts).
 *
 * Clients see a non-UTF-8 name with its invalid bytes replaced by U+FFFD, and can send only that display form. Lookups
 * therefore also match the display form, as they did when released versions applied such entries.
 */
import { text } from '../base/bytes.js';
import { encodeRawText, hasRawBytes } from '../wire/proto/raw-text.js';

export const displayName = (name: string): string => (hasRawBytes(name) ? text(encodeRawText(name)) : name);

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

  /** Resolves `name` to a stored key. If several keys have this display form, the last in sort order wins. */
  keyOf(name: string): string {
    if (super.has(name) || !name.includes('\ufffd')) return name;
    const lookalikes = [...this.keys()].filter((key) => displayName(key) === name);
    return lookalikes.sort().at(-1) ?? name;
  }
}
