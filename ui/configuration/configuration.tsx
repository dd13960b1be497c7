/** The configuration page: the members' options side by side, each with its source. */
import { signal } from '@preact/signals';
import type { MemberReports, Setting } from '../../src/http/ui-api/views';
import { useMemberReports } from '../api/member-reports';
import { t } from '../app/texts';
import { Refusal, Unreported } from '../components/list-notes';
import { MemberName } from '../components/member-link';
import { TextInput } from '../components/text-input';

/** Options that are expected to differ between members. */
const own = /^(name|data-dir|wal-dir|.*-urls|.*(cert|key|ca)-file|initial-cluster-state)$/;

const search = signal('');

/** Makes `--quota-backend-bytes`, `QUOTA_BACKEND_BYTES` and `Quota backend bytes` the same. */
const wordsOf = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[-_\s]+/g, ' ')
    .trim();

const showsAll = signal(false);

export function Configuration() {
  const { members = [], refusal } = useMemberReports<Setting>('configuration');
  const text = wordsOf(search.value.trim().replace(/^(ETCD|QUORATE)_|[=:].*/g, ''));
  const isAll = showsAll.value;
  const reporting = members.filter(({ told }) => told !== null && told.length > 0);
  const rows = rowsOf(reporting).filter(
    ({ flag, about, settings, differs }) =>
      (wordsOf(flag).includes(text) || wordsOf(about).includes(text)) &&
      (isAll || text !== '' || differs || settings.some((each) => each?.origin !== 'default')),
  );
  return (
    <div class="page">
      <header>
        <h1>{t('Configuration')}</h1>
        <TextInput type="search" aria-label={t('Search options')} placeholder={t('Search options')} text={search} />
        <div class="pair">
          <button type="button" aria-pressed={!isAll} onClick={() => (showsAll.value = false)}>
            {t('non-default')}
          </button>
          <button type="button" aria-pressed={isAll} onClick={() => (showsAll.value = true)}>
            {t('all')}
          </button>
        </div>
        <span class="quiet">
          {t('Options are set at startup. quoratectl config changes some of them for a while.')}
        </span>
      </header>
      <Refusal reason={refusal} />
      <Unreported members={members} />
      {reporting.length > 0 && text !== '' && rows.length === 0 && (
        <p class="empty">{t('No option matches the search.')}</p>
      )}
      {rows.length > 0 && (
        <div class="scroll">
          <table class="sheet settings">
            <thead>
              <tr>
                <td />
                {reporting.map((member) => (
                  <th key={member.id} scope="col">
                    <MemberName member={member} />
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map(({ flag, about, settings, differs }) => (
                <tr key={flag}>
                  <th scope="row">
                    <code>{flag}</code>
                    <small>{about}</small>
                    {differs && <small class="warn">▲ {t('Differs between members.')}</small>}
                  </th>
                  {settings.map((setting, at) => (
                    <td key={reporting[at]?.id}>
                      <code>{plain(setting?.value ?? '')}</code>
                      <small>{setting?.origin}</small>
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </div>
  );
}

/** Strips the quotes that a value has in a configuration file. */
const plain = (value: string): string => value.replace(/^"(.*)"$/, '$1') || '–';

function rowsOf(members: MemberReports<Setting>['members']) {
  const [first] = members;
  return (first?.told ?? []).map(({ flag, about }) => {
    const settings = members.map(({ told }) => told?.find((each) => each.flag === flag));
    const differs = !own.test(flag) && settings.some((each) => each?.value !== settings[0]?.value);
    return { flag, about, settings, differs };
  });
}
