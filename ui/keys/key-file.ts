/** The file of an export or import: a line of JSON for each key, as `quoratectl export` writes it. */

import { savedText } from '../../src/base/saved-text';
import { visibleJson } from '../../src/base/visible-text';
import { type ReadPair, readPairs } from '../../src/cli/ctl/data/pair-file';
import { textOf, toBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { t } from '../app/texts';
import type { Version } from './store';

export function pairLine({ key, value, lease }: Version): string {
  const pair = { ...named('key', key), ...named('value', value), ...(lease !== '0' && { lease: hexOf(lease) }) };
  return `${visibleJson(JSON.stringify(pair))}\n`;
}

/** What is no text is in base64, under another name. */
function named(name: string, bytes: Uint8Array): object {
  const text = textOf(bytes);
  return text === undefined ? { [`${name}64`]: toBase64(bytes) } : { [name]: text };
}

/** All lines are read before anything is put. */
export function pairsIn(file: Uint8Array): readonly ReadPair[] {
  const text = savedText(file);
  if (!text.ok) throw new Error(`${t('The file is not UTF-8. Nothing was imported.')} (${text.why})`);
  return text.value.split(/\r\n?|\n/).flatMap((line, at) => {
    const pairs = line.trim() === '' ? [] : readPairs(line);
    if (pairs === undefined)
      throw new Error(t('Line {n} is not of the form {"key":"…","value":"…"}. Nothing was imported.', { n: at + 1 }));
    return pairs;
  });
}
