/** Reads an argument that is a member's ID or name. */
import { idToHex } from '../../../base/ids.js';
import { quote } from '../../../base/text/go-text.js';
import { clusterService } from '../../../gen/api.js';
import { chooseMember } from '../../member-choice.js';
import { endpointsOf } from '../connect.js';
import { badArguments } from '../failure.js';
import { parseMemberId } from '../ids.js';
import type { Session } from '../session.js';

export interface MemberArgumentOptions {
  /** Looks a name up in the contacted member's own list, which works without a quorum, but may be stale. */
  readonly isSerializable?: boolean;
  /** Words the error for an argument that is neither a name nor in hex, as the same command of etcdctl does. */
  readonly errorText?: (parseError: string) => string;
}

const badIdText = (parseError: string) => `bad member ID arg (${parseError}), expecting ID in Hex`;

/** Returns the ID of the member that `word` means. An ID that no member has is returned too, for the cluster to reject. */
export async function resolveMemberId(
  session: Session,
  word: string,
  { isSerializable = false, errorText = badIdText }: MemberArgumentOptions = {},
): Promise<bigint> {
  const parsed = parseMemberId(word);
  if (word === '' && typeof parsed === 'string') throw badArguments(errorText(parsed));
  const choose = async (linearizable: boolean) => {
    const { members } = await session.call(clusterService.memberList, { linearizable });
    const listed = members.map(({ ID, name }) => ({ ID, id: idToHex(ID), name }));
    return chooseMember(listed, { word, id: typeof parsed === 'string' ? undefined : idToHex(parsed) });
  };
  const local = await choose(false);
  // An ID always means the same member. A name may have passed to another one since the local list was current.
  const isId = local.by === 'id' || (local.by === 'nothing' && typeof parsed !== 'string');
  const choice = isId || isSerializable ? local : await choose(true);
  if (choice.by === 'severalNames') throw badArguments(choice.error);
  if (choice.by !== 'nothing' && choice.by !== 'id') await requireOneCluster(session);
  if (choice.by !== 'nothing') return choice.member.ID;
  if (typeof parsed === 'string') throw badArguments(`${errorText(parsed)}\nHint: no member is named ${quote(word)}.`);
  return parsed;
}

/** Another cluster would reject an ID, but may well have a member of the same name. */
async function requireOneCluster(session: Session): Promise<void> {
  const endpoints = await endpointsOf(session);
  if (endpoints.length === 1) return;
  const calls = await session.memberCalls();
  const timeoutMs = session.durationMs('dial-timeout');
  const results = await Promise.allSettled(
    endpoints.map((endpoint) => calls.call(clusterService.memberList, {}, { endpoint, timeoutMs })),
  );
  const ids = new Set(results.flatMap((each) => (each.status === 'fulfilled' && each.value.header?.clusterId) || []));
  if (ids.size > 1)
    throw badArguments('the endpoints lead to different clusters, so a name is ambiguous. Give those of one cluster');
}
