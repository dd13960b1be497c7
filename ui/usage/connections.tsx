/** Lists the connections of all members, the busiest first. */
import { visibleText } from '../../src/base/text/visible-text';
import { type ClientsReport, clientText, methodsText } from '../../src/diagnosis/clients';
import { useMemberReports } from '../api/member-reports';
import { t } from '../app/texts';
import { duration, whole } from '../components/format';
import { CutShort, Unreported } from '../components/list-notes';
import { busierConnection } from './order';

const rowsPerMemberMax = 20;

export function Connections() {
  const { members = [] } = useMemberReports<ClientsReport>('clients');
  const reports = members.flatMap(({ name, told }) => (told ?? []).map((report) => ({ ...report, name })));
  const rows = reports
    .flatMap(({ id, name, isDrained, connections }) =>
      connections.map((connection, i) => ({ key: `${id} ${i}`, name, isDrained, connection })),
    )
    .sort((a, b) => busierConnection(a.connection, b.connection))
    .slice(0, rowsPerMemberMax * reports.length);
  if (rows.length === 0) return null;
  const heads = [
    t('Member'),
    t('Address'),
    t('User'),
    t('Client'),
    t('Age'),
    t('Watchers'),
    t('Leases'),
    t('Busiest methods'),
  ];
  return (
    <section>
      <header>
        <h2>{t('Connections')}</h2>
      </header>
      <div class="scroll">
        <table class="sheet">
          <thead>
            <tr>
              {heads.map((head) => (
                <th key={head} scope="col">
                  {head}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map(({ key, name, isDrained, connection }) => (
              <tr key={key}>
                <td>
                  {visibleText(name)} {isDrained && <span class="quiet">{t('(drained)')}</span>}
                </td>
                <td>{connection.address}</td>
                <td>{visibleText(connection.user)}</td>
                <td>{visibleText(clientText(connection))}</td>
                <td>{duration(connection.ageSeconds)}</td>
                <td>{whole(connection.watches)}</td>
                <td>{connection.leases === null ? '–' : whole(connection.leases)}</td>
                <td>{methodsText(connection)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <CutShort
        shown={rows.length}
        all={reports.reduce((sum, each) => sum + each.connections.length + each.omitted, 0)}
      />
      <Unreported members={members} />
    </section>
  );
}
