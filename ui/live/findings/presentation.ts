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
  /** Members whose dashboards this step links to. */
  readonly pagesOf?: readonly Member[];
}

export interface Remedy {
  readonly title: string;
  readonly steps: readonly Step[];
  readonly after?: string;
  /** The dashboard page that offers the same action. */
  readonly page?: 'maintenance' | 'members';
}

export interface Verdict {
  readonly severity: 'ok' | 'warn' | 'bad';
  /** A short status label, such as "disk full". */
  readonly short: string;
  readonly title: string;
  readonly text: string;
  /** The headline metric: its label, amount, unit, and what it is compared with. */
  readonly keyMetric: readonly [name: string, amount: string, unit: string, about: string];
  readonly remedy?: Remedy;
}

/** What the verdict is based on. */
export interface Facts {
  readonly cluster: Cluster;
  readonly leader: Member | undefined;
  /** The write latency in the most recent second with writes, and the age of that sample. */
  readonly latency: { readonly p50: number; readonly p99: number; readonly ageSeconds: number } | undefined;
  /** Seconds since a leader was last seen. */
  readonly leaderlessSeconds: number;
}

/** A secondary finding, listed below the verdict. */
export interface Note {
  readonly title: string;
  readonly text: string;
  readonly steps: readonly Step[];
}

/** Presents one kind of finding. Returns undefined if another finding already covers it. */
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
