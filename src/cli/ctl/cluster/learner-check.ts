/** Keeps `member add` within every member's `--max-learners`, and passes that limit on to the new member. */
import { visibleText } from '../../../base/text/visible-text.js';
import {
  checkLearnerLimit,
  checkReplicaLimit,
  limitForNewMember,
  type MemberLimit,
  unknownLimitNames,
} from '../../../cluster/replica-limit.js';
import { clusterService, type Member, type MemberAddResponse } from '../../../gen/api.js';
import { exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { learnersMaxOf } from './learner-limit.js';

type Limits = readonly MemberLimit[];

const hasLearner = (members: readonly Member[]): boolean => members.some(({ isLearner }) => isLearner);

const limitsOf = (session: Session, members: readonly Member[]): Promise<Limits> =>
  Promise.all(
    members.map(async (member) => {
      const { name, isLearner, peerURLs: peerUrls, clientURLs: clientUrls } = member;
      return { name, isLearner, peerUrls, clientUrls, learnersMax: await learnersMaxOf(session, member) };
    }),
  );

/** Throws unless `--max-learners` allows another learner or replica. Returns the limits, if it fetched them. */
export async function requireLearnerSlot(session: Session, isReplica: boolean): Promise<Limits | undefined> {
  const { members } = await session.call(clusterService.memberList, { linearizable: true });
  if (!isReplica && !hasLearner(members)) return undefined;
  if (members.some(({ ID }) => ID === 0n))
    throw new Failure('a proxy does not list the members: set --endpoints to the members themselves', exitCode.error);
  const limits = await limitsOf(session, members);
  const error = isReplica ? checkReplicaLimit(limits) : checkLearnerLimit(limits);
  if (error === undefined) return limits;
  const advice = error.includes('could not be asked')
    ? '. Members of etcd do not report it: check their flags, and then use --learner instead of --replica'
    : '';
  throw new Failure(`${visibleText(error)}; nothing was changed${advice}`, exitCode.error);
}

/** Returns the new member's `ETCD_MAX_LEARNERS` line, if it needs one. Warns about members whose limit is unknown. */
export async function maxLearnersSetting(
  session: Session,
  { member, members }: MemberAddResponse,
  fetchedLimits: Limits | undefined,
): Promise<string> {
  const others = members.filter(({ ID }) => ID !== member?.ID);
  const limits = fetchedLimits ?? (hasLearner(others) ? await limitsOf(session, others) : []);
  const unknown = visibleText(unknownLimitNames(limits).join(', '));
  const needed = members.filter(({ isLearner }) => isLearner).length;
  if (unknown !== '')
    session.output.err(
      `Warning: the --max-learners of ${unknown} is unknown. All members, including the new one, need the same limit, of ${needed} or more.\n`,
    );
  const limit = limitForNewMember(limits);
  return limit === undefined ? '' : `ETCD_MAX_LEARNERS="${limit}"\n`;
}
