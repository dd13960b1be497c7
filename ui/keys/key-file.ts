/** The file of an export or import: a line of JSON for each key, as `quoratectl export` writes it. */
import { type ReadPair, readPairs } from '../../src/cli/ctl/data/pair-file';
import { textOf, toBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { t } from '../app/texts';
import type { Version } from './store';

export const pairLine = ({ key, value, lease }: Version): string =>
  `${JSON.stringify({ ...named('key', key), ...named('value', value), ...(lease !== '0' && { lease: hexOf(lease) }) })}\n`;

/** What is no text is in base64, under another name. */
function named(name: string, bytes: Uint8Array): object {
  const text = textOf(bytes);
  return text === undefined ? { [`${name}64`]: toBase64(bytes) } : { [name]: text };
}

/** All lines are read before anything is put. */
export function pairsIn(file: Uint8Array): readonly ReadPair[] {
  return decoded(file)
    .split(/\r\n?|\n/)
    .flatMap((line, at) => {
      const pairs = line.trim() === '' ? [] : readPairs(line);
      if (pairs === undefined)
        throw new Error(t('Line {n} is not of the form {"key":"…","value":"…"}. Nothing was imported.', { n: at + 1 }));
      return pairs;
    });
}

function decoded(bytes: Uint8Array): string {
  // PowerShell writes UTF-16 when output is redirected.
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(t('The file is not UTF-8. Nothing was imported.'));
  }
}
