import type { Access } from '../../src/http/ui-api/views';

export type Rights = Pick<Access, 'user' | 'isRoot' | 'readable'>;

/** Whether something that was loaded or typed with `before` must not be shown with `after`. */
export function losesAccess(before: Rights, after: Rights): boolean {
  if (before.user !== '' && before.user !== after.user) return true;
  if (before.isRoot && !after.isRoot) return true;
  const kept = decoded(after);
  // Both lists are sorted, so one pass is enough.
  let at = 0;
  return decoded(before).some(({ start, end }) => {
    while ((kept[at]?.end ?? noEnd) < end) at++;
    return (kept[at]?.start ?? noEnd) > start;
  });
}

/** `key` has one character for each byte. */
export const mayRead = (rights: Rights, key: string): boolean =>
  decoded(rights).some(({ start, end }) => start <= key && key < end);

/** Sorts after every string of bytes. */
const noEnd = '\u0100';

const decoded = ({ readable }: Rights) =>
  readable.map(({ start, end }) => ({ start: atob(start), end: end === null ? noEnd : atob(end) }));
