/** The export and import format: one line of JSON per key, as `quoratectl export` writes it. */

import { decodeTextFile } from '../../src/base/text/text-file';
import { visibleJson, visibleText } from '../../src/base/text/visible-text';
import { InvalidRecord, PairReader, type ParsedPair } from '../../src/cli/ctl/data/pair-file';
import { textOf, toBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { t } from '../app/texts';
import type { Version } from './store';

export function pairLine({ key, value, lease }: Version): string {
  const pair = { ...named('key', key), ...named('value', value), ...(lease !== '0' && { lease: hexOf(lease) }) };
  return `${visibleJson(JSON.stringify(pair))}\n`;
}

/** Encodes a field as text, or as base64 under `key64` or `value64` if it is binary. */
function named(name: string, bytes: Uint8Array): object {
  const text = textOf(bytes);
  return text === undefined ? { [`${name}64`]: toBase64(bytes) } : { [name]: text };
}

/** Parses the whole file, so that a syntax error is found before any key is written. */
export function pairsIn(file: Uint8Array, reader = new PairReader()): readonly ParsedPair[] {
  const text = decodeTextFile(file);
  if (!text.ok) throw new Error(`${t('The file is not UTF-8. Nothing was imported.')} (${text.why})`);
  try {
    const pairs = text.value.split(/\r\n?|\n/).flatMap((line) => [...reader.add(line)]);
    reader.end();
    return pairs;
  } catch (cause) {
    if (!(cause instanceof InvalidRecord)) throw cause;
    const error = t('Line {n} is not of the form {"key":"…","value":"…"}. Nothing was imported.', { n: cause.line });
    throw new Error(cause.reason === '' ? error : `${error} (${visibleText(cause.reason)})`);
  }
}
