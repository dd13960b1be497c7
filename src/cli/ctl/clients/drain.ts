/** `quoratectl member drain` and `member undrain` */
import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex } from '../../../base/ids.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { visibleJson } from '../../../base/text/visible-text.js';
import { type ClientsSummary, sumOf } from '../../../diagnosis/clients.js';
import type { Command } from '../../command-tree.js';
import { resolveMemberId } from '../cluster/member-argument.js';
import { connectionFlagsOf } from '../context/connection-flags.js';
import { badFeature, exitCode, Failure, isExpected } from '../failure.js';
import { inSession, type Session } from '../session.js';
import { whyNeeded } from './health-check.js';
import { examineAll, findMemberClients, type MemberClients } from './member-clients.js';
import { poll } from './poll.js';
import { countResumed, countStreams } from './stream-counts.js';

/** How long to wait for the next client to move, and for another member to lead. */
const drainTimeoutMs = 10_000;
/** The time in which a client that has no other member comes back. */
const returnMs = 500;

export async function memberIn(session: Session, all: readonly MemberClients[], word: string): Promise<MemberClients> {
  const id = await resolveMemberId(session, word, { isSerializable: true });
  const member = all.find(({ info }) => info.id === id);
  if (member === undefined) throw new Failure(`no member has the ID ${idToHex(id)}`, exitCode.error);
  return member;
}

/** Rejects a format before anything is changed. */
export function requireSimpleOrJson(session: Session): void {
  session.configure();
  if (session.format !== 'simple' && session.format !== 'json')
    throw badFeature(`${session.format} not supported as output format: use simple or json`);
}

export function printResult(session: Session, lines: readonly string[], json: object): void {
  session.print(
    session.format === 'json' ? `${visibleJson(JSON.stringify(json))}\n` : lines.map((line) => `${line}\n`),
  );
}

async function drain(member: MemberClients): Promise<ClientsSummary> {
  await member.act('drain');
  const isDone = ({ waiting, isLeader }: ClientsSummary) => waiting === 0 && !isLeader;
  await poll(
    () => member.summary(),
    isDone,
    drainTimeoutMs,
    ({ waiting }) => -waiting,
  );
  // Go's client takes its endpoints in turn, so a few of its streams come back although they have a choice.
  for (let round = 0; ; round++) {
    await sleep(returnMs);
    const summary = await member.summary();
    if (summary.movableStreams === 0 || round === 2) return summary;
    await member.act('rebalance', { move: String(summary.movableStreams), full: 'false' });
  }
}

/** Returns a function that counts the streams that have gone since. That is undefined if a member cannot count its own. */
async function watchTotal(members: readonly MemberClients[]): Promise<() => Promise<number | undefined>> {
  const unknown = (cause: unknown) => (isExpected(cause) ? undefined : Promise.reject(cause));
  const total = await countStreams(members).then(sumOf, unknown);
  return async () =>
    total === undefined
      ? undefined
      : countResumed(members, total).then((counts) => Math.max(0, total - sumOf(counts)), unknown);
}

export const drainCommand: Command = {
  use: 'drain <member>',
  short: 'Moves the leadership and the watches away from a member',
  long: `Hands over the member's leadership, moves its watches to other members, and makes its /readyz fail. This lasts until "member undrain" or a restart.

It exits with 1 if stopping the member would lose the quorum, or if another member accepts clients but cannot serve their watches. If that is clear from the start, it changes nothing.`,
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    const word = session.onlyArgument('member drain needs one argument, the ID or name of a member');
    requireSimpleOrJson(session);
    const all = await findMemberClients(session);
    const member = await memberIn(session, all, word);
    const { name } = member;
    // This fails at once without the permission, or if the member cannot be drained.
    await member.summary();
    const before = whyNeeded(idToHex(member.info.id), await examineAll(all));
    if (before !== undefined) throw new Failure(`do not stop ${name}: ${before}\nIt was not drained.`, exitCode.error);
    const countMissing = await watchTotal(all.filter(({ info }) => info.status !== undefined));
    const summary = await drain(member);
    const missingStreams = await countMissing();
    const reason = summary.isLeader
      ? 'it still leads, because no other voter could take over'
      : whyNeeded(summary.id, await examineAll(await findMemberClients(session)));
    const undrain = connectionFlagsOf(session)(shellCommand('quoratectl member undrain', summary.id));
    printResult(
      session,
      [
        `${name} is drained.`,
        ...(summary.streams > 0 ? [`Watch streams that remain: ${summary.streams}.`] : []),
        ...(missingStreams ? [`Watch streams that have ended or have not come back: ${missingStreams}.`] : []),
        ...(summary.waiting > 0 ? [`Clients that move once their watches have caught up: ${summary.waiting}.`] : []),
        ...(reason === undefined ? [`${name} can be stopped without losing the quorum.`] : []),
      ],
      { name: member.info.name, ...summary, missingStreams, canStop: reason === undefined },
    );
    if (reason !== undefined)
      throw new Failure(`do not stop ${name}: ${reason}\nHint: to end the drain, run ${undrain}`, exitCode.error);
  }),
};

export const undrainCommand: Command = {
  use: 'undrain <member>',
  short: 'Lets a drained member take watches again',
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    const word = session.onlyArgument('member undrain needs one argument, the ID or name of a member');
    requireSimpleOrJson(session);
    const member = await memberIn(session, await findMemberClients(session), word);
    const summary = await member.act('undrain');
    printResult(session, [`${member.name} is not drained.`], { name: member.info.name, ...summary });
  }),
};
