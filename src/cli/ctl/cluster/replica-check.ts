/** Asks every member for its `--max-learners`, before `member add --replica` changes anything. */
import { visibleText } from '../../../base/visible-text.js';
import { replicaLimitFault } from '../../../cluster/replica-limit.js';
import { clusterService } from '../../../gen/api.js';
import { exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';
import { learnersMaxOf } from './learner-limit.js';

/** Returns the lowest limit of the members. Throws unless it leaves room for another replica. */
export async function checkedLearnersMax(session: Session): Promise<number> {
  const { members } = await session.call(clusterService.memberList, { linearizable: true });
  if (members.some(({ ID }) => ID === 0n))
    throw new Failure('a proxy does not list the members: set --endpoints to the members themselves', exitCode.error);
  const limits = await Promise.all(
    members.map(async (member) => {
      const { name, isLearner, peerURLs: peerUrls, clientURLs: clientUrls } = member;
      return { name, isLearner, peerUrls, clientUrls, learnersMax: await learnersMaxOf(session, member) };
    }),
  );
  const fault = replicaLimitFault(limits);
  if (fault === undefined) return Math.min(...limits.flatMap(({ learnersMax }) => learnersMax ?? []));
  const byHand = fault.includes('could not be asked')
    ? '. Members of etcd and of version 0.4.0 do not report it: check their flags, and then use --learner instead of --replica'
    : '';
  throw new Failure(`${visibleText(fault)}; nothing was changed${byHand}`, exitCode.error);
}
