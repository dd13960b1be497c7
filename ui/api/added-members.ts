/** The members that were added in this browser. The cluster learns a member's name only when it starts. */
import type { Member } from '../../src/http/ui-api/views';
import { sharedSignal } from '../app/storage';

/** What the cluster does not know of a new member until it has started. */
export interface NewMember {
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly learnersMax: number;
  /** The members whose `--max-learners` could not be compared. */
  readonly unchecked: string;
}

/** A list of `NewMember`. Each is stored before it is added, because the response may be lost. */
export const requested = sharedSignal('quorate.new-members');

export function requestFor({ name, peerUrls }: Member): NewMember | undefined {
  const all: readonly NewMember[] = JSON.parse(requested.value || '[]');
  return name === '' ? all.find(({ peerUrl }) => peerUrls.includes(peerUrl)) : undefined;
}

export const listedNameOf = (member: Member): string => member.name || (requestFor(member)?.name ?? member.id);
