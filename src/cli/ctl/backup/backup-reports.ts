/** Fetches the status of a running cluster's continuous backup. */

import { visibleText } from '../../../base/text/visible-text.js';
import type { BackupReport, MemberReports } from '../../../http/ui-api/views.js';
import { QuorateApi } from '../quorate-api.js';
import type { Session } from '../session.js';

export type NamedReport = BackupReport & { readonly name: string };

export class BackupApi extends QuorateApi {
  constructor(session: Session, preferred?: readonly string[]) {
    super(session, 'the backup status', preferred);
  }

  /** Returns a report from each reachable member that has backups enabled. */
  async reports(): Promise<NamedReport[]> {
    const { members = [] }: Partial<MemberReports<BackupReport>> = Object(await this.fetch('GET', '/quorate/backups'));
    return members.flatMap(({ name, told }) => (told ?? []).map((report) => ({ ...report, name })));
  }

  /** Returns the cluster's backup chains, or undefined if the endpoint does not report them, as with etcd or a proxy. */
  async chains(): Promise<string[] | undefined> {
    // Non-root users can see only the chain of the member that they query.
    const queryOneMember = async () => [Object(await this.fetch('GET', '/quorate/backups/chain'))];
    const reports: { chain?: unknown }[] | undefined = await this.reports()
      .catch(queryOneMember)
      .catch(() => undefined);
    return reports?.flatMap(({ chain }) => (typeof chain === 'string' && chain !== '' ? [chain] : []));
  }

  /** Requests a snapshot and returns the log index that it will include. */
  async requestSnapshot(): Promise<number> {
    return Number(Object(await this.fetch('POST', '/quorate/backups/snapshot')).index);
  }
}

/**
 * Whether this cluster has uploaded entry `index` to one of `chains`, its chains before the restore. A clone may have
 * forced it onto a later chain. Assumes so without reports, which need root.
 */
export const hasSaved = (
  reports: readonly Pick<BackupReport, 'chain' | 'savedIndex'>[],
  chains: readonly string[],
  index: number,
): boolean =>
  reports.length === 0 || reports.some(({ chain, savedIndex }) => chains.includes(chain) && savedIndex >= index);

/** Formats the members' backup errors and mismatched flags. */
export function problemLines(reports: readonly NamedReport[]): string[] {
  const flags = new Set(reports.flatMap(({ differingFlags }) => differingFlags));
  const lines = reports
    .filter(({ error }) => error !== '')
    .map(({ name, error }) => `Backup error on ${name}: ${error}`);
  if (flags.size > 0) lines.push(`Backup flags that differ: ${[...flags].join(', ')}`);
  return lines.map((line) => `${visibleText(line)}\n`);
}
