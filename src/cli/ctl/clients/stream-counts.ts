/** Counts the movable streams of several members, to find out whether those that were moved have come back. */
import { sumOf } from '../../../diagnosis/clients.js';
import type { MemberClients } from './member-clients.js';
import { poll } from './poll.js';

/** How long to wait for the next moved stream to come back. */
const resumeTimeoutMs = 3000;

export const countStreams = (members: readonly MemberClients[]): Promise<number[]> =>
  Promise.all(members.map(async (member) => (await member.summary()).movableStreams));

/** Counts until there are `total` streams, or no more arrive. */
export const countResumed = (members: readonly MemberClients[], total: number): Promise<number[]> =>
  poll(
    () => countStreams(members),
    (counts) => sumOf(counts) >= total,
    resumeTimeoutMs,
    sumOf,
  );
