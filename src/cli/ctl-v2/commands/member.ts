/** `member`: shows and changes the members of the cluster. */

import { quote } from '../../../base/text/go-text.js';
import { limitForNewMember } from '../../../cluster/replica-limit.js';
import { parseSamples, totalOf, vitalsOf } from '../../../diagnosis/vitals.js';
import { chooseMember } from '../../member-choice.js';
import { exchange } from '../client/exchange.js';
import { addMember, leaderOf, listMembers, type Member, removeMember, updateMember } from '../client/members.js';
import type { Command, Group } from '../command-line/command.js';
import { connectOptionsOf } from '../connect.js';
import { adminAction, adminFailure, exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { onlyArgument, requireNoArguments } from './only-arguments.js';

const memberCommand = (
  name: string,
  about: string,
  synopsis: string,
  run: (session: Session) => Promise<void>,
): Command => ({ name, about, arguments: synopsis, flags: [], run: adminAction(run) });

const listCommand = memberCommand('list', 'enumerate existing cluster members', ' ', async (session) => {
  requireNoArguments(session);
  const cluster = await session.cluster();
  const signal = session.timeoutSignal();
  const members = await listMembers(cluster, signal);
  const leader = await leaderOf(cluster, signal).catch((cause: unknown) => {
    if (cause instanceof Error) throw adminFailure(`Failed to get leader:  ${cause.message}`);
    throw cause;
  });
  for (const member of members) session.print(memberLine(member, member.id === leader.id));
});

function memberLine({ id, name, peerURLs, clientURLs }: Member, isLeader: boolean): string {
  if (name === '') return `${id}[unstarted]: peerURLs=${peerURLs}`;
  return `${id}: name=${name} peerURLs=${peerURLs} clientURLs=${clientURLs} isLeader=${isLeader}`;
}

const addCommand = memberCommand('add', 'add a new member to the etcd cluster', '<name> <peerURL>', async (session) => {
  const [name, url, ...others] = session.args;
  if (name === undefined || url === undefined || others.length > 0)
    throw adminFailure('Provide a name and a single member peerURL');
  const cluster = await session.cluster();
  const signal = session.timeoutSignal();
  const { id } = await addMember(cluster, url, signal);
  session.print(`Added member named ${name} with ID ${id} to cluster`);
  const members = await listMembers(cluster, signal);
  const urls = members.flatMap((member) =>
    member.peerURLs.map((each) => `${member.id === id ? name : member.name}=${each}`),
  );
  session.print(`\nETCD_NAME=${quote(name)}`);
  session.print(`ETCD_INITIAL_CLUSTER=${quote(urls.join())}`);
  session.print('ETCD_INITIAL_CLUSTER_STATE="existing"');
  const learnersMax = await maxLearnersOf(session, members);
  if (learnersMax !== undefined) session.print(`ETCD_MAX_LEARNERS="${learnersMax}"`);
});

/**
 * Returns a new member's `--max-learners`, if the cluster may have a learner. The v2 API reports neither, so it reads
 * /metrics.
 */
async function maxLearnersOf(session: Session, members: readonly Member[]): Promise<number | undefined> {
  const timeouts = { signal: session.timeoutSignal(), headerTimeoutMs: 0 };
  const metricsAt = (url: string) =>
    exchange(url, { method: 'GET', path: '/metrics' }, connectOptionsOf(session), timeouts).then(
      ({ body }) => parseSamples(body),
      () => parseSamples(''),
    );
  const metrics = await Promise.all(members.flatMap(({ clientURLs }) => clientURLs.map(metricsAt)));
  const learnerGauges = metrics.map((samplesOf) => totalOf(samplesOf('etcd_server_is_learner')));
  const limit = limitForNewMember(metrics.map(vitalsOf));
  // An unresponsive member may be a learner.
  return learnerGauges.includes(1) || (limit !== 1 && learnerGauges.includes(undefined)) ? limit : undefined;
}

const about = 'remove an existing member from the etcd cluster';
const removeCommand = memberCommand('remove', about, '<memberID>', async (session) => {
  const word = onlyArgument(session, 'Provide a single member ID');
  const cluster = await session.cluster();
  const signal = session.timeoutSignal();
  const members = await listMembers(cluster, signal);
  const id = idOf(members, word);
  if (!members.some((member) => member.id === id))
    throw adminFailure(`Couldn't find a member in the cluster with an ID of ${id}.`);
  await removeMember(cluster, id, signal).catch((cause: unknown) => {
    if (!(cause instanceof Error)) throw cause;
    throw new Failure(`Received an error trying to remove member ${id}: ${cause.message}`, exitCode.adminError);
  });
  session.print(`Removed member ${id} from cluster`);
});

/** Returns the ID of the member that `word` means, or else `word` itself. */
function idOf(members: readonly Member[], word: string): string {
  const choice = chooseMember(members, { word, id: word });
  if (choice.by === 'severalNames') throw adminFailure(choice.error);
  return choice.by === 'nothing' ? word : choice.member.id;
}

const updateCommand = memberCommand(
  'update',
  'update an existing member in the etcd cluster',
  '<memberID> <peerURLs>',
  async (session) => {
    const [word, urls, ...others] = session.args;
    if (word === undefined || urls === undefined || others.length > 0)
      throw adminFailure(
        'Provide an ID and a list of comma separated peerURL (0xabcd http://example.com,http://example1.com)',
      );
    const cluster = await session.cluster();
    const signal = session.timeoutSignal();
    const id = idOf(await listMembers(cluster, signal), word);
    await updateMember(cluster, id, urls.split(','), signal);
    session.print(`Updated member with ID ${id} in cluster`);
  },
);

export const memberCommands: Group = {
  name: 'member',
  about: 'member add, remove and list subcommands',
  commands: [listCommand, addCommand, removeCommand, updateCommand],
};
