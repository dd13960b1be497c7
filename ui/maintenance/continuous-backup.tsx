/** Shows the continuous backup's coverage and its last error. */
import type { BackupReport } from '../../src/http/ui-api/views';
import { useMemberReports } from '../api/member-reports';
import { nameOf } from '../api/membership';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { whole } from '../components/format';

type Report = BackupReport & { readonly name: string };
type Row = readonly [label: string, lines: readonly string[], isBad?: boolean];

/** Formats a time as `--time` accepts it. */
const timeText = (timeMs: number): string => new Date(timeMs).toISOString();
const periodText = (fromMs: number, toMs: number): string => `${timeText(fromMs)} – ${timeText(toMs)}`;

export function ContinuousBackup() {
  const { members = [] } = useMemberReports<BackupReport>('backups');
  const reports = members.flatMap((member) => (member.told ?? []).map((told) => ({ ...told, name: nameOf(member) })));
  const current =
    reports.find(({ isActive }) => isActive) ?? reports.find(({ contents }) => contents !== null) ?? reports[0];
  if (current === undefined) return null;
  return (
    <section class="backups" aria-labelledby="backups-title">
      <h2 id="backups-title">{t('Continuous backup')}</h2>
      <dl>
        {[...coverageRows(current), ...problemRows(reports)].map(([label, lines, isBad]) => (
          <div key={label} data-bad={isBad}>
            <dt class="quiet">{label}</dt>
            {lines.map((line) => (
              <dd key={line}>{line}</dd>
            ))}
          </div>
        ))}
      </dl>
      <Command text="quoratectl backup snapshot" />
    </section>
  );
}

function coverageRows({ name, place, isActive, savedMs, contents }: Report): Row[] {
  const rows: Row[] = [
    [t('Location'), [place]],
    [t('Written by'), [isActive ? name : t('no member')], !isActive],
  ];
  if (contents === null) return rows;
  const { oldest, snapshot, gaps } = contents;
  return [
    ...rows,
    [t('Current chain covers'), [periodText(oldest.timeMs, Math.max(savedMs, snapshot.timeMs))]],
    [
      t('Recent gaps in coverage'),
      gaps.length === 0 ? ['–'] : gaps.map(({ fromMs, toMs }) => periodText(fromMs, toMs)),
    ],
    [
      t('Last full snapshot'),
      [t('{time}, revision {n}', { time: timeText(snapshot.timeMs), n: whole(snapshot.revision) })],
    ],
  ];
}

function problemRows(reports: readonly Report[]): Row[] {
  const flags = [...new Set(reports.flatMap(({ differingFlags }) => differingFlags))];
  const failing = reports.filter(({ error }) => error !== '').map(({ name, error }) => `${name}: ${error}`);
  const [last] = reports
    .flatMap(({ name, lastFailure }) => (lastFailure ? [{ name, ...lastFailure }] : []))
    .sort((a, b) => b.timeMs - a.timeMs);
  const error: Row =
    failing.length > 0
      ? [t('Failing now'), failing, true]
      : [t('Last error'), [last ? `${timeText(last.timeMs)}, ${last.name}: ${last.error}` : '–']];
  return flags.length === 0 ? [error] : [error, [t('Flags that differ'), flags, true]];
}
