/** Recognizes values that are Kubernetes objects. The decoder is loaded on first use. */
import { signal } from '@preact/signals';
import { encodingOf, isSecretKey } from '../../src/kubernetes/encoding';
import type { FieldChange, StoredObject, StoredValue } from '../../src/kubernetes/stored';
import { t } from '../app/texts';

type Decoder = typeof import('./kubernetes-decoder');
const decoder = signal<Decoder | undefined>(undefined);
let isLoading = false;
const retryMs = 3000;

function load(): void {
  if (isLoading) return;
  isLoading = true;
  import('./kubernetes-decoder').then(
    (loaded) => {
      decoder.value = loaded;
    },
    () => setTimeout(() => (isLoading = false), retryMs),
  );
}

/** A value is treated as a Secret until the decoder has loaded. */
export type Recognized = StoredValue | { readonly state: 'loading'; readonly isSecret: true };
const loading: Recognized = { state: 'loading', isSecret: true };
const known = new WeakMap<Uint8Array, StoredValue | undefined>();

/**
 * Decodes a Kubernetes value, or returns undefined for any other value. A calling component re-renders once the decoder
 * has loaded.
 */
export function recognize(key: string, value: Uint8Array): Recognized | undefined {
  if (known.has(value)) return known.get(value);
  const isCandidate = value.length > 0 && (isSecretKey(key) || encodingOf(value) !== undefined);
  if (isCandidate && decoder.value === undefined) {
    load();
    return loading;
  }
  known.set(value, isCandidate ? decoder.value?.readStored(key, value) : undefined);
  return known.get(value);
}

/** The key whose Secret the user has revealed. It is hidden again on navigation. */
export const revealedKey = signal<string | undefined>(undefined);
addEventListener('hashchange', () => {
  revealedKey.value = undefined;
});
export const showsManagedFields = signal(false);

export const isHidden = (key: string, value: Uint8Array): boolean =>
  recognize(key, value)?.isSecret === true && revealedKey.value !== key;

const showing = (key: string) => ({ secrets: revealedKey.value === key, managedFields: showsManagedFields.value });

export const objectText = (key: string, object: StoredObject): string =>
  decoder.value?.jsonOf(decoder.value.shownFields(object, showing(key))) ?? '';

export const objectChanges = (key: string, old: StoredObject, fresh: StoredObject): readonly FieldChange[] =>
  decoder.value?.changedFields(old, fresh, showing(key)) ?? [];

export const objectFields = (key: string, object: StoredObject): ReadonlyMap<string, string> =>
  decoder.value?.leavesOf(decoder.value.shownFields(object, showing(key))) ?? new Map();

/** A label such as `Pod default/web`. It never contains secret data. */
export function labelOf(found: Recognized): string {
  switch (found.state) {
    case 'object':
      return `${found.kind} ${found.name}`.trim();
    case 'encrypted':
      return t('Encrypted by Kubernetes');
    case 'malformed':
      return t('Not a valid Kubernetes object');
    case 'loading':
      return '…';
  }
}
