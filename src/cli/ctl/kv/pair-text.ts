/** How keys and values are printed. */
import type { KeyValue } from '../../../gen/api.js';
import type { Text } from '../output-text.js';

export interface PairStyle {
  readonly isHex: boolean;
  readonly valueOnly?: boolean;
  /** Transforms the stored value for display. */
  readonly decode?: (pair: KeyValue) => Text;
}

/** The key and the value, each on a line of its own. */
export function pairText(pair: KeyValue, { isHex, valueOnly = false, decode }: PairStyle): Text {
  const show = (bytes: Uint8Array): Text => [isHex ? hexText(bytes) : bytes, '\n'];
  const value = decode === undefined ? show(pair.value) : [decode(pair), '\n'];
  return valueOnly ? value : [show(pair.key), value];
}

/** Formats bytes as escapes such as `\x66\x6f`. */
export const hexText = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
