/** The state of the open key: its loaded versions, and the one being shown. */
import { signal } from '@preact/signals';
import { equalBytes } from '../../src/base/bytes';
import { errorMessage } from '../api/errors';
import { get, type HistoryPage, historyOf, type Version } from './store';

const readAtOnce = 8;

export interface OpenKey {
  readonly key: Uint8Array;
  /** The revision to read at, or 0 for the latest. */
  readonly revision: number;
  /** Newest first. Empty if the key has no known versions. */
  readonly versions: readonly Version[];
  readonly end: HistoryPage['end'] | 'reading';
  readonly refusal: string;
}

export const openKey = signal<OpenKey | undefined>(undefined);
/** The older version that the user has selected, and those before it. Later writes can push them out of `openKey`. */
export const shownPast = signal<readonly Version[] | undefined>(undefined);

/** The key that is open already keeps its loaded versions and the selected one, and is only read again. */
export async function openAt(key: Uint8Array, revision = 0): Promise<void> {
  const opened = openKey.value;
  if (opened?.revision === revision && equalBytes(opened.key, key)) return reread(opened.key);
  openKey.value = { key, revision, versions: [], end: 'reading', refusal: '' };
  shownPast.value = undefined;
  await reread(key);
}

/** Shows the open key's latest version after a write. */
export async function showNewest(): Promise<void> {
  shownPast.value = undefined;
  if (openKey.value !== undefined) await reread(openKey.value.key);
}

/** Reads are ordered by their start, and not by the revisions that they find, because a restore takes those back. */
const reads = { started: 0, shown: 0 };

/** Reads the key again, and its history if it has changed. */
export async function reread(key: Uint8Array): Promise<void> {
  const number = ++reads.started;
  const show = (update: (known: OpenKey) => Partial<OpenKey>) => {
    const known = openKey.value;
    if (known?.key !== key || number < reads.shown) return;
    reads.shown = number;
    openKey.value = { ...known, ...update(known), refusal: '' };
  };
  try {
    const revision = openKey.value?.revision ?? 0;
    const now = (await get(key, revision)) ?? (await historyOf(key, revision, 1)).versions[0];
    const opened = openKey.value;
    if (opened?.key !== key) return;
    if (now === undefined) show(() => ({ versions: [], end: 'all' }));
    else if (!isSame(now, opened.versions[0])) {
      if (opened.versions.length === 0) show(() => ({ versions: [now], end: 'reading' }));
      const past = await historyOf(key, now.revision - 1, readAtOnce);
      const fresh = { ...past, versions: [now, ...past.versions] };
      show((known) => joined(fresh, known));
    } else if (opened.refusal !== '') openKey.value = { ...opened, refusal: '' };
  } catch (cause) {
    recordError(key, cause);
  }
}

const isSame = (a: Version | undefined, b: Version | undefined): boolean =>
  a !== undefined && a.revision === b?.revision && a.lease === b.lease && equalBytes(a.value, b.value);

/** Appends the older versions that were already loaded, unless that would leave a gap. */
function joined(fresh: HistoryPage, known: OpenKey): Pick<OpenKey, 'versions' | 'end'> {
  const at = known.versions.findIndex((each) => isSame(each, fresh.versions.at(-1)));
  const older = at < 0 || fresh.end === 'all' ? [] : known.versions.slice(at + 1);
  return older.length === 0 ? fresh : { versions: [...fresh.versions, ...older], end: known.end };
}

export async function readOlder(): Promise<void> {
  const opened = openKey.value;
  const oldest = opened?.versions.at(-1);
  if (opened === undefined || oldest === undefined) return;
  try {
    const past = await historyOf(oldest.key, oldest.revision - 1, readAtOnce);
    if (openKey.value?.key === opened.key && openKey.value.versions.at(-1) === oldest)
      openKey.value = {
        ...opened,
        versions: [...openKey.value.versions, ...past.versions],
        end: past.end,
        refusal: '',
      };
  } catch (cause) {
    recordError(opened.key, cause);
  }
}

/** Records a failed read. The loaded versions are kept, and the user can retry. */
function recordError(key: Uint8Array, cause: unknown): void {
  const opened = openKey.value;
  // Ignore the response if the user has since left this key.
  if (opened?.key !== key) return;
  openKey.value = { ...opened, end: opened.end === 'reading' ? 'more' : opened.end, refusal: errorMessage(cause) };
}
