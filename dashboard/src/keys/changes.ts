/** What differs between two versions of a value: for JSON by field, for other text by line. */
import { equalBytes } from '../../../src/base/bytes';
import { textOf } from '../bytes';
import { t } from '../texts';
import { isJson, linesOf } from './json';
import { isDeletion, type Version } from './store';

/** Fields with their values as text. Lines of plain text are their own names. */
export function fieldsOf(value: Uint8Array): ReadonlyMap<string, string> {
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

/** `name: value` and `name = value` are fields in most formats. */
export function plainField(line: string): readonly [name: string, value: string] {
  const [, name, value] = /^(\s*[\w.-]+)\s*[:=]\s*(.+)$/.exec(line) ?? [];
  return name === undefined || value === undefined ? [line, ''] : [name, value];
}

const partsShown = 3;

/** `daily: 5000 → 8000` */
export function summary(now: Version, old: Version | undefined): string {
  if (isDeletion(now)) return t('deleted');
  if (now.version === 1) return t('created');
  if (old === undefined) return t('the oldest value kept');
  const [fresh, past] = [fieldsOf(now.value), fieldsOf(old.value)];
  const parts: string[] = [];
  for (const [name, value] of fresh) {
    const was = past.get(name);
    if (was === undefined) parts.push(`+ ${fieldText(name, value)}`);
    else if (was !== value) parts.push(`${name === '' ? '' : `${name}: `}${was} → ${value}`);
  }
  for (const [name, value] of past) if (!fresh.has(name)) parts.push(`− ${fieldText(name, value)}`);
  if (parts.length === 0) return equalBytes(now.value, old.value) ? t('put again, unchanged') : t('Changed');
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

/** For each field, its last change among the versions that are known, newest first. */
export function lastChanges(versions: readonly Version[]): ReadonlyMap<string, Change> {
  const found = new Map<string, Change>();
  for (const [at, version] of versions.entries()) {
    const older = versions[at + 1];
    if (older === undefined || isDeletion(older)) break;
    const past = fieldsOf(older.value);
    for (const [name, value] of fieldsOf(version.value)) {
      const was = past.get(name);
      if (was !== value && !found.has(name)) found.set(name, { was, revision: version.revision });
    }
  }
  return found;
}
