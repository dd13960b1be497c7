/** `quoratectl rebalance`. `diagnosis/clients.ts` decides what moves. */
import { hasLostStreams, isEven, planRebalance, sumOf } from '../../../diagnosis/clients.js';
import type { Command } from '../../command-tree.js';
import { limitArguments } from '../argument-limit.js';
import { exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { inSession } from '../session.js';
import { printResult, requireSimpleOrJson } from './drain.js';
import { whyUnsafeToMove } from './health-check.js';
import { askEach, examineAll, findMemberClients, type MemberClients } from './member-clients.js';
import { countResumed } from './stream-counts.js';

/** The number of rounds that may bring the streams no closer to even. */
const failedRoundsMax = 3;

/** Returns the number of streams that it has moved, and where all are afterwards. */
async function runRound(members: readonly MemberClients[], before: readonly number[]) {
  const orders = planRebalance(before);
  const order = (movesStreams: boolean) =>
    Promise.all(
      members.map((member, i) => {
        const { move = 0, isFull = false } = orders[i] ?? {};
        return member.act('rebalance', { move: String(movesStreams ? move : 0), full: String(isFull) });
      }),
    );
  // Every full member must reject streams before the first one moves.
  await order(false);
  const moved = sumOf((await order(true)).map(({ moved = 0 }) => moved));
  return { moved, after: await countResumed(members, moved > 0 ? sumOf(before) : Number.POSITIVE_INFINITY) };
}

export const rebalanceCommand: Command = {
  use: 'rebalance',
  short: 'Evens out the watch streams among the voters',
  long: `Moves watch streams until each voter that is not drained is within 10% of an even share. It moves only those of etcd's Go client and of Quorate's, which are known to resume them.

It moves nothing while a member cannot serve or count watches. It exits with 1 then, or if the streams stay uneven.`,
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    limitArguments('rebalance', session.args, 0);
    requireSimpleOrJson(session);
    const all = await findMemberClients(session);
    const danger = whyUnsafeToMove(await examineAll(all));
    if (danger !== undefined) throw new Failure(`nothing was moved, because ${danger}`, exitCode.error);
    const voters = all.filter(({ info }) => !info.isLearner && info.status !== undefined);
    const summaries = await askEach(session, voters, (member) => member.summary());
    // Such a member would take the moved streams uncounted.
    if (summaries.length < voters.length)
      throw new Failure(
        'nothing was moved, because a voter cannot count its streams: it runs etcd or an older Quorate',
        exitCode.error,
      );
    const found = summaries.filter(({ result }) => !result.isDrained);
    if (found.length === 0) throw new Failure('every voter that responds is drained', exitCode.error);
    const members = found.map(({ member }) => member);
    const before = found.map(({ result }) => result.movableStreams);
    let [after, moved, rounds, hasLost] = [before, 0, 0, false];
    const excessOf = (counts: readonly number[]) => sumOf(planRebalance(counts).map(({ move }) => move));
    for (
      let [least, failed] = [excessOf(before), 0];
      failed < failedRoundsMax && !isEven(after) && !hasLost;
      rounds++
    ) {
      const round = await runRound(members, after);
      hasLost = hasLostStreams(after, round.moved, round.after);
      after = round.after;
      moved += round.moved;
      if (excessOf(after) < least) least = excessOf(after);
      else failed++;
    }
    if (rounds > 0) await Promise.all(members.map((member) => member.act('rebalance', { move: '0', full: 'false' })));
    const text = (counts: readonly number[]) => members.map(({ name }, i) => `${name} ${counts[i]}`).join(', ');
    printResult(
      session,
      rounds === 0
        ? [`The watch streams are even: ${text(before)}.`]
        : [`Watch streams before: ${text(before)}.`, `After ${moved} moves: ${text(after)}.`],
      {
        members: members.map(({ info }, i) => ({ name: info.name, before: before[i], after: after[i] })),
        moved,
        rounds,
      },
    );
    if (hasLost)
      throw new Failure(
        `stopped, because ${sumOf(before) - sumOf(after)} of the moved streams have not come back to these members\nHint: check the logs of their clients, which may have failed to resume.`,
        exitCode.error,
      );
    if (!isEven(after))
      throw new Failure(
        'the streams are still uneven\nHint: a stream moves only when it has caught up, and only to an endpoint that its client knows.',
        exitCode.error,
      );
  }),
};
