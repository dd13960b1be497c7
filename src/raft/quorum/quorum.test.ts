// Proves: commit indexes and election results match their definitions, for one majority and for joint ones.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import * as joint from './joint.js';
import * as majority from './majority.js';

/** Finds the greatest index that more than half of each set has, by trying one after the other. */
function naiveCommitted(sets: readonly (readonly number[])[]): number {
  const candidates = [...new Set([0, ...sets.flat()])].sort((a, b) => b - a);
  const agreed = (index: number) =>
    sets.every((set) => set.length === 0 || set.filter((acked) => acked >= index).length > set.length / 2);
  if (sets.every((set) => set.length === 0)) return Number.POSITIVE_INFINITY;
  return candidates.find(agreed) ?? 0;
}

type Votes = readonly (boolean | undefined)[];

/**
 * Tries every combination of the missing votes. The election is won if all combinations win it, and lost if none does.
 */
function naiveVote(sets: readonly Votes[]): majority.VoteResult {
  const missing = sets.flatMap((set, at) => set.flatMap((vote, of) => (vote === undefined ? [[at, of] as const] : [])));
  let won = 0;
  const ways = 1 << missing.length;
  for (let way = 0; way < ways; way++) {
    const cast = sets.map((set) => set.map((vote) => vote ?? false));
    missing.forEach(([at, of], bit) => {
      const set = cast[at];
      if (set !== undefined) set[of] = (way & (1 << bit)) !== 0;
    });
    if (cast.every((set) => set.length === 0 || set.filter(Boolean).length > set.length / 2)) won++;
  }
  if (won === ways) return 'won';
  return won === 0 ? 'lost' : 'pending';
}

const indexes = (random: Random) =>
  Array.from({ length: random.below(8) }, () => random.below(random.pick([3, 10, 1000])));
const votes = (random: Random) => Array.from({ length: random.below(6) }, () => random.pick([true, false, undefined]));

test('the commit index matches its definition', () => {
  forSeeds(30_000, (random) => {
    const [incoming, outgoing] = [indexes(random), random.oneIn(2) ? indexes(random) : []];
    equal(joint.committedIndex([...incoming], [...outgoing]), naiveCommitted([incoming, outgoing]));
    equal(majority.committedIndex([...incoming]), naiveCommitted([incoming]));
  });
});

test('the result of an election matches its definition', () => {
  forSeeds(10_000, (random) => {
    const [incoming, outgoing] = [votes(random), random.oneIn(2) ? votes(random) : []];
    equal(joint.voteResult(incoming, outgoing), naiveVote([incoming, outgoing]));
    equal(majority.voteResult(incoming), naiveVote([incoming]));
  });
});
