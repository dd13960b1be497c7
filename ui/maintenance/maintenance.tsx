/** The database of each member to scale, and what frees its space. */
import type { View } from '../../src/http/ui-api/views';
import { canManage, isRoot } from '../api/access';
import { fetchJson } from '../api/api';
import { cluster, ownMember } from '../api/cluster';
import { decimalOf } from '../api/ids';
import { nameOf } from '../api/membership';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { type Confirmation, showConfirmation } from '../components/confirmation';
import { size, whole } from '../components/format';
import { hasQuorum } from '../live/facts';
import { backup } from './backup';

interface Action {
  readonly label: string;
  readonly about: string;
  readonly command: string;
  /** Missing if this member's page cannot do it. */
  readonly confirmation?: Confirmation | undefined;
  /** It changes nothing, so a page that may only show offers it, too. */
  readonly onlyReads?: boolean;
}

const hasFullLogin = (): boolean => cluster.value?.access.login !== 'local';
const mayAct = (): boolean => canManage.value && hasQuorum.value;

export function Maintenance() {
  const members = cluster.value?.members ?? [];
  return (
    <div class="page">
      <header>
        <h1>{t('Maintenance')}</h1>
        <span class="quiet">{t('The database of each member, against the quota')}</span>
      </header>
      <ul class="files">
        {members.map((member) => (
          <li key={member.id}>
            <b>{nameOf(member)}</b>
            {member.view === null ? <span class="quiet">–</span> : <File {...member.view} />}
          </li>
        ))}
      </ul>
      {cluster.value !== undefined && !isRoot.value && (
        <p class="quiet">{t('Only users with the role root may do these things.')}</p>
      )}
      <ul class="operations">
        {[...unfinishedMove(), ...actions()].map(({ label, about, command, confirmation: action, onlyReads }) => (
          <li key={label}>
            <div>
              <h2>{label}</h2>
              <p class="quiet">{about}</p>
            </div>
            <Command text={command} />
            {(onlyReads ? isRoot.value && hasFullLogin() : mayAct()) && action !== undefined && (
              <button type="button" onClick={() => showConfirmation(action)}>
                {action.label}…
              </button>
            )}
          </li>
        ))}
      </ul>
    </div>
  );
}

function unfinishedMove(): Action[] {
  const version = cluster.value?.members.find(({ view }) => view?.keptVersion !== undefined)?.view?.keptVersion;
  if (version === undefined) return [];
  const about = t(
    'The cluster keeps version {version}, so its members can still go back to that etcd. Finalizing ends that.',
    { version },
  );
  return [{ label: t('Finalize the move from etcd'), about, command: 'quoratectl migrate finalize' }];
}

function File({ sizeBytes, inUseBytes, quotaBytes }: View) {
  const whole = Math.max(quotaBytes ?? 0, sizeBytes, 1);
  const share = (bytes: number) => `${(bytes / whole) * 100}%`;
  const free = sizeBytes - inUseBytes;
  return (
    <>
      <div class="file" aria-hidden="true">
        <div style={{ width: share(inUseBytes) }} />
        <div class="hole" style={{ width: share(free) }} />
      </div>
      <span>
        {t('{size} used, {free} free in the file', { size: size(inUseBytes), free: size(free) })}
        {quotaBytes !== null && `, ${t('quota')} ${size(quotaBytes)}`}
      </span>
    </>
  );
}

function actions(): readonly Action[] {
  const revision = ownMember.value?.view?.revision ?? 0;
  const name = ownMember.value?.name ?? '';
  const alarms = cluster.value?.alarms ?? [];
  return [
    {
      label: t('Forget old history'),
      about: t(
        'Each write keeps the value that it replaces. Compacting forgets these old values, and makes room for new ones.',
      ),
      command: `quoratectl compaction ${revision}`,
      confirmation: {
        title: t('Forget the history before revision {n}?', { n: whole(revision) }),
        consequence: t(
          'Values as they are now stay. Nobody can go back to an older one afterwards, and watchers that are further behind must start anew.',
        ),
        command: `quoratectl compaction ${revision}`,
        label: t('Forget history'),
        isDanger: true,
        run: () => fetchJson('v3/kv/compaction', { revision: String(revision) }),
      },
    },
    {
      label: t('Give space back to the disk'),
      about: t(
        'Free space in the file is used again anyway. This makes the file smaller. Do one member after the other.',
      ),
      command: 'quoratectl defrag --cluster',
      confirmation: {
        title: t('Give back the free space of {name}?', { name }),
        consequence: t(
          'Nothing is lost. It takes a while and keeps the disk busy. The other members have this button on their own pages.',
        ),
        command: 'quoratectl defrag',
        label: t('Defragment {name}', { name }),
        run: () => fetchJson('v3/maintenance/defragment', {}),
      },
    },
    {
      label: t('Disarm alarms'),
      about: alarms.length === 0 ? t('There is no alarm.') : alarms.map(({ alarm }) => alarm).join(', '),
      command: 'quoratectl alarm disarm',
      confirmation:
        alarms.length === 0
          ? undefined
          : {
              title: t('Disarm all alarms?'),
              consequence: t('Writes are taken again. If the cause is still there, the alarm comes back.'),
              command: 'quoratectl alarm disarm',
              label: t('Disarm alarms'),
              run: () =>
                Promise.all(
                  alarms.map(({ member, alarm }) =>
                    fetchJson('v3/maintenance/alarm', { action: 'DEACTIVATE', memberID: decimalOf(member), alarm }),
                  ),
                ),
            },
    },
    {
      label: t('Back up'),
      about: t('All keys, leases and users in one file, as of one moment. The cluster goes on serving.'),
      command: 'quoratectl snapshot save backup.db',
      confirmation: backup(),
      onlyReads: true,
    },
  ];
}
