/** How keys and values are printed. */
import { utf8 } from '../../../base/bytes.js';
import { Slab } from '../../../base/collections/slab.js';
import { byteEscape } from '../../../base/text/go-text.js';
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

const viewOf = ({ buffer, byteOffset, length }: Uint8Array) => new DataView(buffer, byteOffset, length);

/** The four characters of each byte's escape. */
let hexEscapes: DataView | undefined;
let slab: Slab | undefined;

/** Formats bytes as escapes such as `\x66\x6f`. */
export function hexText(bytes: Uint8Array): Text {
  hexEscapes ??= viewOf(utf8(Array.from({ length: 256 }, (_, byte) => byteEscape(byte)).join('')));
  slab ??= new Slab(1 << 20);
  const text = slab.allocate(4 * bytes.length);
  const view = viewOf(text);
  for (let at = 0; at < bytes.length; at++) view.setInt32(4 * at, hexEscapes.getInt32(4 * (bytes[at] as number)));
  return text;
}
