/** What a list says when it is not the whole truth. */
import { useEffect, useState } from 'preact/hooks';
import type { MemberReports } from '../../src/http/ui-api/views';
import { isDenial } from '../api/errors';
import { nameOf } from '../api/membership';
import { t } from '../app/texts';
import { duration, whole } from './format';

/** Says why a list could not be read, unless `reason` is empty. Only a denial is blamed on the user's roles. */
export const Refusal = ({ reason }: { reason: string }) =>
  reason === '' ? null : (
    <div class="empty">
      <p>{isDenial(reason) ? t('Viewing this requires the root role.') : t('The request failed.')}</p>
      <code>{reason}</code>
    </div>
  );

/** Says that a list is cut short, if it is. `mayHaveMore` means that the member may have cut `all` short too. */
export function CutShort({ shown, all, mayHaveMore = false }: { shown: number; all: number; mayHaveMore?: boolean }) {
  if (shown >= all) return null;
  const text = mayHaveMore ? 'Showing only the first {shown}.' : 'Showing the first {shown} of {all}.';
  return <p class="quiet cut-short">{t(text, { shown: whole(shown), all: whole(all) })}</p>;
}

/** Redraws its component every second, whether or not the member responds. */
export function useClock(): void {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1000);
    return () => clearInterval(timer);
  }, []);
}

/** Says how old a polled list is. `readMs` is the `performance.now()` at which its read began. */
export function Age({ readMs }: { readMs: number }) {
  useClock();
  const seconds = Math.ceil((performance.now() - readMs) / 1000);
  return <span class="quiet">{t('read {time} ago', { time: duration(seconds) })}</span>;
}

/** Names the members whose report is missing from a list. */
export function Unreported({ members }: { members: MemberReports<unknown>['members'] }) {
  const names = members.filter(({ told }) => told === null).map(nameOf);
  if (names.length === 0) return null;
  return <p class="quiet cut-short">{t('No report from {names}.', { names: names.join(', ') })}</p>;
}
