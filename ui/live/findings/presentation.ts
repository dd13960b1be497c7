/** The types with which the dashboard presents the findings of `src/diagnosis/` and their remedies. */

import { shellCommand } from '../../../src/base/shell-word';
import type { Detailed, Details } from '../../../src/diagnosis/finding';
import type { MemberState } from '../../../src/diagnosis/state';
import type { Cluster, Member } from '../../../src/http/ui-api/views';
import { nameOf } from '../../api/membership';
import { t } from '../../app/texts';

export interface Step {
  readonly text: string;
  readonly command?: string;
  /** The pages of these members. */
  readonly pagesOf?: readonly Member[];
}

export interface Remedy {
  readonly title: string;
  readonly steps: readonly Step[];
  readonly after?: string;
  /** The page where it can be done as well. */
  readonly page?: 'maintenance' | 'members';
}

export interface Verdict {
  readonly severity: 'ok' | 'warn' | 'bad';
  /** Two words beside the name of the page. */
  readonly short: string;
  readonly title: string;
  readonly text: string;
  /** Name, amount, unit, and what it is measured against. */
  readonly keyMetric: readonly [name: string, amount: string, unit: string, about: string];
  readonly remedy?: Remedy;
}

/** What the verdict is based on. */
export interface Facts {
  readonly cluster: Cluster;
  readonly leader: Member | undefined;
  /** Of the last second in which something was written, and how long ago that was. */
  readonly latency: { readonly p50: number; readonly p99: number; readonly ageSeconds: number } | undefined;
  /** Seconds since a leader was last seen. */
  readonly leaderlessSeconds: number;
}

/** A finding that is not the verdict. */
export interface Note {
  readonly title: string;
  readonly text: string;
  readonly steps: readonly Step[];
}

/** Undefined if another finding says it better. */
export type FindingPresenter<Kind extends keyof Details> = (
  finding: Detailed<Kind>,
  facts: Facts,
) => Verdict | undefined;

export const listed = (members: readonly Member[]): string => members.map(nameOf).join(', ');
export const isSilent = ({ state }: Member): boolean => state === 'silent';

type Reachable = Pick<MemberState, 'peerUrls'> | undefined;

export function reachabilityCommand(member: Reachable): string {
  const url = member?.peerUrls[0] ?? '';
  const tls = url.startsWith('https:') ? ' --cacert PEER_CA_FILE --cert PEER_CERT_FILE --key PEER_KEY_FILE' : '';
  return shellCommand(`curl${tls}`, `${url}/version`);
}

export const startSteps = (member: Reachable): readonly Step[] => [
  { text: t('On its host, check that it is running:'), command: "pgrep -af 'quorate|etcd'" },
  { text: t('If it is, check from another member that it is reachable:'), command: reachabilityCommand(member) },
];
