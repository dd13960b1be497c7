/** Formats stored Kubernetes objects. */
import { type Bytes, text } from '../../../base/bytes.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { KeyValue } from '../../../gen/api.js';
import { changedFields, readStored, type StoredValue, shownFields } from '../../../kubernetes/stored.js';
import { jsonOf } from '../../../kubernetes/tree.js';
import type { CommandFlag } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { badArguments } from '../failure.js';
import type { PairStyle } from '../kv/pair-text.js';
import type { Session } from '../session.js';
import { previewText } from './plain-text.js';

export const showSecretsFlag = bool('show-secrets', 'Print the data of Kubernetes Secrets, which is hidden by default');
export const decodeFlags: readonly CommandFlag[] = [
  bool('decode', 'Print Kubernetes objects as JSON'),
  showSecretsFlag,
];

const storedValueOf = ({ key, value }: KeyValue) => readStored(text(key), value);

export const isSecret = (pair: KeyValue): boolean => storedValueOf(pair)?.isSecret === true;

/** Returns the output style for `get` and `watch`. Without `--decode`, values are printed as stored. */
export function pairStyleOf(session: Session): PairStyle {
  session.configure();
  const { isHex, format } = session;
  const secrets = session.isOn('show-secrets');
  if (!session.isOn('decode') && !secrets) return { isHex };
  // Other formats would reveal Secrets that the user expects to be hidden.
  if (isHex || format !== 'simple')
    throw badArguments('--decode requires `--write-out=simple` and cannot be used with --hex');
  return { isHex, decode: (pair) => decodedValue(pair, secrets) };
}

function decodedValue(pair: KeyValue, secrets: boolean): string | Bytes {
  const stored = storedValueOf(pair);
  if (stored === undefined) return pair.value;
  if (stored.state === 'object') return jsonOf(shownFields(stored, { secrets, managedFields: true }));
  return summaryOf(stored, pair.value);
}

/** Summarizes a value: `Pod default/web (v1)` for a Kubernetes object, and a short excerpt for anything else. */
export function briefValue(pair: KeyValue): string {
  const stored = storedValueOf(pair);
  return stored === undefined ? previewText(pair.value) : visibleText(summaryOf(stored, pair.value));
}

function summaryOf(stored: StoredValue, { length }: Bytes): string {
  switch (stored.state) {
    case 'object':
      return `${[stored.kind, stored.name].join(' ').trim()} (${stored.apiVersion})`;
    case 'encrypted':
      return `(encrypted by Kubernetes with ${stored.provider}, key ${stored.keyName}, ${length} bytes)`;
    case 'malformed':
      return `(${length} bytes that cannot be read as a Kubernetes object: ${stored.reason})`;
  }
}

/** Returns an indented line for each changed field, or an empty string unless both values are Kubernetes objects. */
export function fieldLines(old: KeyValue | undefined, newer: KeyValue | undefined, secrets: boolean): string {
  const [before, after] = [old && storedValueOf(old), newer && storedValueOf(newer)];
  if (before?.state !== 'object' || after?.state !== 'object') return '';
  return changedFields(before, after, { secrets, managedFields: false })
    .map(({ path, was = '(none)', is = '(none)' }) => `    ${visibleText(path)}: ${was} -> ${is}\n`)
    .join('');
}
