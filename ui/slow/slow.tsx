/** The slow requests page: recent slow requests on all members, and where they spent their time. */
import { visibleText } from '../../src/base/text/visible-text';
import type { SlowRequest } from '../../src/http/ui-api/views';
import { useMemberReports } from '../api/member-reports';
import { t } from '../app/texts';
import { clock, ms, withMs } from '../components/format';
import { Refusal, Unreported } from '../components/list-notes';
import { MemberName } from '../components/member-link';

export function Slow() {
  const { members = [], refusal } = useMemberReports<SlowRequest>('slow');
  const rows = members
    .flatMap((member) => (member.told ?? []).map((request) => ({ member, ...request })))
    .toSorted((a, b) => b.endedMs - a.endedMs);
  const longest = Math.max(1, ...rows.map(({ tookMs }) => tookMs));
  return (
    <div class="page">
      <header>
        <h1>{t('Slow requests')}</h1>
        <span class="quiet">{t('Recent requests that took longer than 100 ms, newest first')}</span>
      </header>
      <Refusal reason={refusal} />
      <Unreported members={members} />
      {refusal === '' && members.length > 0 && rows.length === 0 && (
        <p class="empty">{t('No slow requests since the members started.')}</p>
      )}
      {rows.length > 0 && (
        <div class="scroll">
          <table class="sheet slow">
            <thead>
              <tr>
                <th scope="col">{t('Time')}</th>
                <th scope="col">{t('Member')}</th>
                <th scope="col">{t('Client')}</th>
                <th scope="col">{t('Request')}</th>
                <th scope="col">{t('Duration')}</th>
                <th scope="col">{t('Waited for')}</th>
              </tr>
            </thead>
            <tbody>
              {rows.map((row, at) => (
                <tr key={`${row.endedMs} ${at}`}>
                  <td>{clock(row.endedMs / 1000)}</td>
                  <td>
                    <MemberName member={row.member} />
                  </td>
                  <td>{visibleText(row.client ?? '')}</td>
                  <td>
                    <b>{row.operation}</b> <code>{aboutOf(row)}</code>
                  </td>
                  <td>{withMs(row.tookMs)}</td>
                  <td>
                    <Steps {...row} longest={longest} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </div>
  );
}

/** Describes a request: its keys, then its counts and sizes. */
const aboutOf = ({ details }: SlowRequest): string => {
  const given = details.filter(([, value]) => value !== '');
  const isKey = (name: string) => name === 'key' || name === 'range_begin';
  return given.map(([name, value]) => (isKey(name) ? value : `${name.replaceAll('_', ' ')} ${value}`)).join(', ');
};

/** Readable labels for etcd's trace steps. */
const reasons = (): Readonly<Record<string, string>> => ({
  'process raft request': t('replication'),
  'apply the request': t('the store'),
  'agreement among raft nodes before linearized reading': t('the leader'),
  'start the response': t('the first results'),
  'send the response': t('sending'),
});

function Steps({ tookMs, steps, longest }: SlowRequest & { longest: number }) {
  const known = steps.length === 0 ? [[t('the store'), tookMs] as const] : steps;
  return (
    <div class="waits">
      <svg width="120" height="10" aria-hidden="true">
        {known.map(([name, stepMs], at) => (
          <rect
            key={name}
            class={at === 0 ? '' : 'second'}
            x={(120 * known.slice(0, at).reduce((sum, [, before]) => sum + before, 0)) / longest}
            width={(120 * stepMs) / longest}
            height="10"
          />
        ))}
      </svg>
      <span>{known.map(([name, stepMs]) => `${reasons()[name] ?? name} ${ms(stepMs)}`).join(', ')}</span>
    </div>
  );
}
