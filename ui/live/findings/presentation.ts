/** The types with which the dashboard presents the findings of `src/diagnosis/` and their remedies. */

import type { Finding } from '../../../src/diagnosis/finding';
import { wordingOf } from '../../../src/diagnosis/wording';
import type { Cluster, Member } from '../../../src/http/ui-api/views';
import { nameOf } from '../../api/membership';
import { t } from '../../app/texts';
import { duration, size } from '../../components/format';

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
export type FindingPresenter = (finding: Finding, facts: Facts) => Verdict | undefined;

export const listed = (members: readonly Member[]): string => members.map(nameOf).join(', ');
export const isSilent = ({ state }: Member): boolean => state === 'silent';

/** The finding in the words that `doctor` uses too. */
export const noteOf = (finding: Finding): Note => wordingOf(finding, { say: t, size, duration });

/** What the dashboard adds to a finding's words to make it the verdict. */
export interface Headline extends Pick<Verdict, 'severity' | 'short' | 'keyMetric'>, Pick<Remedy, 'page' | 'after'> {
  /** The title of the remedy. */
  readonly todo: string;
  /** A sentence and steps that need what only the dashboard knows, such as who leads. */
  readonly impact?: string;
  readonly moreSteps?: readonly Step[];
}

export function asVerdict({ title, text, steps }: Note, headline: Headline): Verdict {
  const { severity, short, keyMetric, todo, impact = '', moreSteps = [], ...links } = headline;
  const remedy = { title: todo, steps: [...steps, ...moreSteps], ...links };
  return { severity, short, keyMetric, title, text: `${text} ${impact}`.trim(), remedy };
}
