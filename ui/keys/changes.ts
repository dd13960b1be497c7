/** Diffs two versions of a value: JSON by field, and other text by line. */
import { equalBytes } from '../../src/base/bytes';
import type { FieldChange } from '../../src/kubernetes/stored';
import { shownKey, textOf } from '../api/bytes';
import { t } from '../app/texts';
import { isJson, linesOf } from './json';
import { labelOf, objectChanges, objectFields, recognize } from './kubernetes';
import { isDeletion, type Version } from './store';

/** Splits a value into named fields. For plain text, the line itself is the name. */
function fieldsOf(key: string, value: Uint8Array): ReadonlyMap<string, string> {
  const found = recognize(key, value);
  if (found?.state === 'object') return objectFields(key, found);
  if (found !== undefined) return new Map([['', `${labelOf(found)}, ${value.length} B`]]);
  const text = textOf(value);
  if (text === undefined) return new Map([['', `${value.length} B`]]);
  if (!isJson(text)) return new Map(text.split('\n').map((line) => plainField(line)));
  const fields = new Map<string, string>();
  for (const { path, tokens } of linesOf(text)) {
    const own = tokens.filter(({ kind, text: word }) => kind !== 'name' && word !== ',' && word !== ': ');
    const value = own.map((token) => token.text).join('');
    if (path !== undefined && value !== '{' && value !== '[') fields.set(path, value);
  }
  return fields;
}

/** Parses a line of the form `name: value` or `name = value`, as most configuration formats use. */
export function plainField(line: string): readonly [name: string, value: string] {
  const [, name, value] = /^(\s*[\w.-]+)\s*[:=]\s*(.+)$/.exec(line) ?? [];
  return name === undefined || value === undefined ? [line, ''] : [name, value];
}

/** The fields that differ. A value is undefined before the key was created, and after it was deleted. */
export function changesOf(
  key: string,
  old: Uint8Array | undefined,
  fresh: Uint8Array | undefined,
): readonly FieldChange[] {
  const [a, b] = [old && recognize(key, old), fresh && recognize(key, fresh)];
  if (a?.state === 'object' && b?.state === 'object') return objectChanges(key, a, b);
  const [before, after] = [old && fieldsOf(key, old), fresh && fieldsOf(key, fresh)];
  return [...new Set([...(after?.keys() ?? []), ...(before?.keys() ?? [])])]
    .map((path) => ({ path, was: before?.get(path), is: after?.get(path) }))
    .filter(({ was, is }) => was !== is);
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

/** A field as text. Lines of plain text have no value. */
export const fieldText = (name: string, value: string): string =>
  value === '' || name === '' ? name || value : `${name}: ${value}`;

export interface Change {
  readonly was: string | undefined;
  readonly revision: number;
}

/** Finds each field's most recent change. The known versions are ordered newest first. */
export function lastChanges(versions: readonly Version[]): ReadonlyMap<string, Change> {
  const found = new Map<string, Change>();
  for (const [at, version] of versions.entries()) {
    const older = versions[at + 1];
    if (older === undefined || isDeletion(older)) break;
    for (const { path, was, is } of changesOf(shownKey(version.key), older.value, version.value))
      if (is !== undefined && !found.has(path))
        found.set(path, { was: was && brief(was) === was ? was : undefined, revision: version.revision });
  }
  return found;
}
