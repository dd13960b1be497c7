/** When revisions were written, and by whom. Asks the member in batches about the revisions that a page shows. */
import { signal } from '@preact/signals';
import { visibleText } from '../../src/base/text/visible-text';
import { revisionsPerCallMax, shownTimesMs, writesRequest } from '../../src/base/write-times';
import { t } from '../app/texts';
import { fetchJson } from './api';

export interface Write {
  /** None if the time is unknown, one if it is precise, and otherwise both bounds. */
  readonly timesMs: readonly number[];
  /** Empty if the user is hidden, or authentication was off. */
  readonly author: string;
}

interface WriteJson {
  readonly revision: string;
  readonly not_before_ms?: string;
  readonly not_after_ms?: string;
  readonly author?: 'HIDDEN' | 'USER' | 'LEASE_ENDED';
  readonly user?: string;
}

/** Answers are renewed, because a member that knows more may have come back. */
const maxAgeMs = 30_000;
const batchMs = 200;
const cachedMax = 5000;

const cache = new Map<number, { readonly askedMs: number; write: Write | undefined }>();
const loads = signal(0);
let wanted: number[] = [];
let isLoading = false;

/** Returns undefined until the member has answered. A component that calls this is then drawn again. */
export function writeOf(revision: number): Write | undefined {
  loads.value;
  const cached = cache.get(revision);
  if (revision > 0 && (cached === undefined || performance.now() - cached.askedMs > maxAgeMs)) {
    cache.delete(revision);
    cache.set(revision, { askedMs: performance.now(), write: cached?.write });
    for (const oldest of cache.keys()) if (cache.size <= cachedMax || !cache.delete(oldest)) break;
    wanted.push(revision);
    if (!isLoading) void load();
  }
  return cached?.write;
}

async function load(): Promise<void> {
  isLoading = true;
  while (wanted.length > 0) {
    await new Promise((resolve) => setTimeout(resolve, batchMs));
    // A busy watch has already scrolled past the older ones.
    const revisions = wanted.slice(-revisionsPerCallMax);
    wanted = [];
    // The page reports a lost connection elsewhere, and shows no times meanwhile.
    const response = await fetchJson<{ writes?: WriteJson[] }>('v3/history/writes', writesRequest(revisions)).catch(
      () => {},
    );
    for (const json of response?.writes ?? []) {
      const cached = cache.get(Number(json.revision));
      if (cached !== undefined) cached.write = parsed(json);
    }
    loads.value++;
  }
  isLoading = false;
}

function parsed({ not_before_ms: notBefore = '0', not_after_ms: notAfter = '0', author, user = '' }: WriteJson): Write {
  const timesMs = shownTimesMs({ notBeforeMs: Number(notBefore), notAfterMs: Number(notAfter) });
  if (author === undefined) return { timesMs, author: t('user unknown') };
  return { timesMs, author: author === 'LEASE_ENDED' ? t('lease ended') : visibleText(user) };
}

/** The exact time and the user, as `quoratectl history` prints them. Empty until the member has answered. */
export function writeText(revision: number): string {
  const write = writeOf(revision);
  if (write === undefined) return '';
  const time = write.timesMs.map((timeMs) => new Date(timeMs).toISOString()).join('..') || t('time unknown');
  return write.author === '' ? time : `${time}, ${write.author}`;
}
