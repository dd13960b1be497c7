/**
 * HTTP endpoints for other members, in addition to raft's own: they list the members, promote a learner, and report
 * replication progress and whether a downgrade is in progress.
 */

import type { Guard } from '../auth/guard.js';
import { idToHex, type MemberId } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import { jsonText } from '../base/text/json.js';
import { membershipErrors } from '../cluster/error-texts.js';
import { type Member, memberJson } from '../cluster/member.js';
import { progressPath } from '../member/membership/learner-progress.js';
import type { ChangeWaiter } from '../member/membership/reconfiguration.js';
import { backgroundContext, type ReadWaiter } from '../member/ports/member-api.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { errorResponse, type Handler, jsonResponse } from './message.js';
import { checkRootAccess } from './root-access.js';
import { onlyGet } from './router.js';

export interface PeerPort {
  readonly clusterId: bigint;
  readonly log: Logger;
  readonly guard: Guard;
  listMembers(done: (members: readonly Member[]) => void): void;
  promote(id: MemberId, token: string | undefined, waiter: ChangeWaiter): void;
  progressJson(): string;
  readIndex(waiter: ReadWaiter): void;
  downgradeEnabled(): boolean;
}

export const promotePrefix = '/members/promote/';
const idMax = 2n ** 64n - 1n;

export function peerRoutes(port: PeerPort): readonly (readonly [path: string, handler: Handler])[] {
  return [
    ['/members', onlyGet(membersHandler(port))],
    ['/downgrade/enabled', onlyGet(downgradeHandler(port))],
    [progressPath, onlyGet((_, respond) => respond(jsonResponse(port.progressJson())))],
    [promotePrefix, promoteHandler(port)],
  ];
}

const clusterHeader = ({ clusterId }: Pick<PeerPort, 'clusterId'>) => ({ 'X-Etcd-Cluster-ID': idToHex(clusterId) });

function membersHandler(port: PeerPort): Handler {
  return (_, respond) => port.listMembers((members) => respond(memberList(port, members)));
}

export function memberList(port: Pick<PeerPort, 'clusterId'>, members: readonly Member[]) {
  const response = jsonResponse(`${jsonText(members.map(memberJson))}\n`);
  return { ...response, headers: { ...response.headers, ...clusterHeader(port) } };
}

function downgradeHandler(port: PeerPort): Handler {
  return (_, respond) => {
    const headers = clusterHeader(port);
    port.readIndex({
      context: backgroundContext,
      confirmed() {
        const body = String(port.downgradeEnabled());
        respond({ status: 200, headers: { ...headers, 'Content-Type': 'text/plain' }, body });
      },
      failed: (error) => respond(errorResponse(500, `failed linearized read: ${errors[error].text}`, headers)),
    });
  };
}

function promoteHandler(port: PeerPort): Handler {
  return ({ method, path, headers: received, peer = '' }, respond) => {
    if (method !== 'POST') return respond(errorResponse(405, 'Method Not Allowed', { Allow: 'POST' }));
    const headers = clusterHeader(port);
    const idText = path.slice(promotePrefix.length);
    const id = /^\d+$/.test(idText) ? BigInt(idText) : -1n;
    if (id < 0n || id > idMax) return respond(errorResponse(404, `member ${idText} not found in cluster`, headers));
    const failed = (error: ErrorName) => {
      const text = peerErrorTexts[error];
      port.log.warn('failed to promote a member', { 'member-id': idToHex(id), error: text ?? errors[error].text });
      if (text !== undefined) return respond(errorResponse(error === 'memberNotFound' ? 404 : 412, text, headers));
      const body = jsonText({ message: 'Internal Server Error' });
      respond({ ...jsonResponse(body), status: 500, headers: { ...headers, 'Content-Type': 'application/json' } });
    };
    // A peer forwards this request with the user's token. Ignore the peer's certificate, which names no user.
    const context = { ...backgroundContext, authorize: () => checkRootAccess(port.guard, { headers: received, peer }) };
    const changed = (members: readonly Member[]) => respond(memberList(port, members));
    const promote = () => port.promote(id as MemberId, received.authorization, { context, changed, failed });
    // With auth enabled, do a ReadIndex first, because this member may not have applied the user's login yet.
    if (port.guard.allowsAll) promote();
    else port.readIndex({ context, confirmed: promote, failed });
  };
}

/** Texts by which other members recognize an error. */
const peerErrorTexts: { readonly [Name in ErrorName]?: string } = {
  memberNotFound: membershipErrors.memberNotFound,
  memberNotLearner: membershipErrors.memberNotLearner,
  learnerNotReady: errors.learnerNotReady.text,
};
