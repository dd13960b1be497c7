/** Diffs two versions of a value: JSON by field, other text by line, and binary data by byte. */
import { equalBytes } from '../../src/base/bytes';
import type { FieldChange } from '../../src/kubernetes/stored';
import { shownKey, textOf } from '../api/bytes';
import { t } from '../app/texts';
import { isJson, linesOf } from './json';
import { labelOf, objectChanges, objectFields, recognize } from './kubernetes';
import { diffLines } from './line-diff';
import { isDeletion, type Version } from './store';

export interface ValueChange extends FieldChange {
  /** In plain text, the line's index: in the new value, or in the old one if it was removed. */
  readonly line?: number;
}

type Fields = ReadonlyMap<string, string>;

/** The differences. A value is undefined before the key was created, and after it was deleted. */
export function changesOf(
  key: string,
  old: Uint8Array | undefined,
  fresh: Uint8Array | undefined,
): readonly ValueChange[] {
  const [a, b] = [old && recognize(key, old), fresh && recognize(key, fresh)];
  if (a?.state === 'object' && b?.state === 'object') return objectChanges(key, a, b);
  if (a !== undefined || b !== undefined)
    return fieldChanges(old && safeFields(key, old), fresh && safeFields(key, fresh));
  const [before, after] = [old && textOf(old), fresh && textOf(fresh)];
  if ((old && before === undefined) || (fresh && after === undefined)) return byteChanges(old, fresh);
  if (![before, after].every((text) => text === undefined || isJson(text))) return lineChanges(before, after);
  const fields = fieldChanges(jsonFields(before), jsonFields(after));
  // Only the order or the layout may have changed.
  return fields.length > 0 ? fields : lineChanges(before, after);
}

const fieldChanges = (before: Fields | undefined, after: Fields | undefined): readonly FieldChange[] =>
  [...new Set([...(after?.keys() ?? []), ...(before?.keys() ?? [])])]
    .map((path) => ({ path, was: before?.get(path), is: after?.get(path) }))
    .filter(({ was, is }) => was !== is);

/** The fields of a Kubernetes object. Any other value of such a key may hold a secret, so it is only described. */
function safeFields(key: string, value: Uint8Array): Fields {
  const found = recognize(key, value);
  if (found?.state === 'object') return objectFields(key, found);
  return new Map([['', found === undefined ? `${value.length} B` : `${labelOf(found)}, ${value.length} B`]]);
}

function jsonFields(json = ''): Fields {
  const fields = new Map<string, string>();
  for (const { path, tokens } of linesOf(json)) {
    const own = tokens.filter(({ kind, text }) => kind !== 'name' && text !== ',' && text !== ': ');
    const value = own.map((token) => token.text).join('');
    if (path !== undefined && value !== '{' && value !== '[') fields.set(path, value);
  }
  return fields;
}

const lineChanges = (before: string | undefined, after: string | undefined): readonly ValueChange[] =>
  diffLines(before, after).changes;

const bytesShown = 8;

/** Shows each value from the first byte that differs. */
function byteChanges(old: Uint8Array | undefined, fresh: Uint8Array | undefined): readonly FieldChange[] {
  if (old && fresh && equalBytes(old, fresh)) return [];
  let at = 0;
  while (old?.[at] !== undefined && old[at] === fresh?.[at]) at++;
  const excerpt = (value: Uint8Array) => {
    const hex = Array.from(value.subarray(at, at + bytesShown), (byte) => byte.toString(16).padStart(2, '0'));
    return [...hex, ...(value.length > at + bytesShown ? ['…'] : []), `(${value.length} B)`].join(' ');
  };
  return [{ path: t('from byte {n}', { n: at }), was: old && excerpt(old), is: fresh && excerpt(fresh) }];
}

const partsShown = 3;
const lettersMax = 60;
const brief = (text: string): string => (text.length > lettersMax ? `${text.slice(0, lettersMax)}…` : text);

/** Summarizes a change, such as `daily: 5000 → 8000`. */
export function summary(now: Version, old: Version | undefined): string {
  if (isDeletion(now)) return t('deleted');
  if (now.version === 1) return t('created');
  if (old === undefined) return t('oldest retained value');
  // List metadata last, because the user's change matters more than the counters that Kubernetes updates.
  const rank = ({ path }: FieldChange) => Number(path.startsWith('metadata.'));
  const parts = changesOf(shownKey(now.key), old.value, now.value)
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ path, was, is }) => {
      if (was === undefined) return `+ ${fieldText(path, brief(is ?? ''))}`;
      return is === undefined ? `− ${fieldText(path, brief(was))}` : fieldText(path, `${brief(was)} → ${brief(is)}`);
    });
  if (parts.length === 0) return equalBytes(now.value, old.value) ? t('rewritten with the same value') : t('Changed');
  const rest = parts.length - partsShown;
  return parts.slice(0, partsShown).join(', ') + (rest > 0 ? `, ${t('{n} more', { n: rest })}` : '');
}

/** A field as text. A line of plain text may have no name. */
export const fieldText = (name: string, value: string): string =>
  name === '' ? value || t('(empty line)') : `${name}: ${value}`;

export interface Change {
  readonly was: string | undefined;
  readonly revision: number;
}

/** The name under which `lastChanges` lists a line of plain text. */
export const lineName = (index: number): string => `#${index}`;

/** Finds the most recent change of each field or line. The known versions are ordered newest first. */
export function lastChanges(versions: readonly Version[]): ReadonlyMap<string, Change> {
  const found = new Map<string, Change>();
  /** Where each line of the newest version is in the version at hand. Undefined while they are the same. */
  let places: readonly (number | undefined)[] | undefined;
  for (const [at, { key, value, revision }] of versions.entries()) {
    const older = versions[at + 1];
    if (older === undefined || isDeletion(older)) break;
    const record = (name: string, was: string | undefined) =>
      found.has(name) || found.set(name, { was: was && brief(was) === was ? was : undefined, revision });
    const [before, after] = [older.value, value].map((each) => plainTextOf(shownKey(key), each));
    if (before === undefined || after === undefined) {
      if (places !== undefined || before !== after) break;
      for (const { path, was, is, line } of changesOf(shownKey(key), older.value, value))
        if (is !== undefined && line === undefined) record(path, was);
      continue;
    }
    const { origins, replaced } = diffLines(before, after);
    places = (places ?? origins.map((_, line) => line)).map((place, line) => {
      if (place !== undefined && origins[place] === undefined) record(lineName(line), replaced.get(place));
      return place === undefined ? undefined : origins[place];
    });
  }
  return found;
}

function plainTextOf(key: string, value: Uint8Array): string | undefined {
  const text = recognize(key, value) === undefined ? textOf(value) : undefined;
  return text === undefined || isJson(text) ? undefined : text;
}
