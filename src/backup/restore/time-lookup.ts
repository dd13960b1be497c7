/** Maps a time to the log entry that was current then, according to a chain's marks. */
import { type Chain, RestoreRun } from '../chain.js';
import { type Span, skewMs } from '../coverage.js';
import { catchDamage, Damage } from '../errors.js';
import type { Repository } from '../repository.js';

/** How many files to search. With a single uploader, the mark is in the first file that ends after the time. */
const readsMax = 16;

/** Finds the log index for a time within `span`. Returns undefined if no stored mark covers it. */
export async function indexAtTime(
  repository: Repository,
  chain: Chain,
  span: Span,
  timeMs: number,
): Promise<number | undefined> {
  const { snapshots } = chain;
  const first = Math.max(span.from.index, snapshots[0]?.index ?? 0);
  // The time of a snapshot is only a hint, because it may come from a wrong clock.
  const hint = snapshots.findLast(
    (at) => first <= at.index && at.index <= span.to.index && at.timeMs <= timeMs - skewMs,
  );
  let damage: Damage | undefined;
  for (const start of new Set([hint?.index ?? first, first])) {
    let [reads, isEarlyEnough] = [0, false];
    for await (const file of repository.changes(chain, start)) {
      isEarlyEnough ||= file.sequence > 0 && span.from.timeMs <= file.timeMs && file.timeMs < timeMs - skewMs;
      if (file.sequence === 0 || file.timeMs < timeMs) continue;
      const changes = await repository.readChanges(file).catch(catchDamage);
      if (changes instanceof Damage) damage ??= changes;
      else {
        const mark = changes.marks.findLast((each) => each.timeMs <= timeMs && timeMs <= each.untilMs);
        if (mark !== undefined) return mark.index;
      }
      if (++reads === readsMax) break;
    }
    if (isEarlyEnough) break;
  }
  if (damage !== undefined) throw damage;
  return undefined;
}

/**
 * Like `indexAtTime`, for format 1. That format stores only the uploader's apply times, which may be long after the
 * acknowledgment. It omits idle time, so if `isLastChain`, the chain's end also covers later times.
 */
export async function format1IndexAt(
  repository: Repository,
  chain: Chain,
  timeMs: number,
  isLastChain: boolean,
): Promise<number | undefined> {
  const snapshot = chain.snapshots.findLast((each) => each.timeMs <= timeMs);
  if (snapshot === undefined) return undefined;
  const run = new RestoreRun(snapshot);
  for await (const file of repository.changes(chain, snapshot.index + 1)) {
    const before = run.end.index;
    if (run.add(file) && file.timeMs > timeMs) {
      const { marks } = await repository.readChanges(file);
      return Math.max(before, marks.findLast((mark) => mark.timeMs <= timeMs)?.index ?? 0);
    }
    if (run.endsBefore(file)) break;
  }
  const isAtEnd = run.gap === undefined && run.end.index === chain.tail?.end.index;
  return timeMs === run.end.timeMs || (isLastChain && isAtEnd) ? run.end.index : undefined;
}
