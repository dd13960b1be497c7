/** The maintenance page: database sizes, compaction, defragmentation, alarms and snapshots. */

import { shellCommand } from '../../src/base/text/shell-word';
import type { View } from '../../src/http/ui-api/views';
import { canManage, isRoot } from '../api/access';
import { fetchJson } from '../api/api';
import { isOnLearner } from '../api/can-change';
import { cluster, ownMember } from '../api/cluster';
import { errorMessage } from '../api/errors';
import { decimalOf } from '../api/ids';
import { nameOf } from '../api/membership';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { type Confirmation, showConfirmation } from '../components/confirmation';
import { size, whole } from '../components/format';
import { MemberName } from '../components/member-link';
import { hasQuorum } from '../live/facts';
import { backup } from './backup';
import { ContinuousBackup } from './continuous-backup';

interface Action {
  readonly label: string;
  readonly about: string;
  readonly command: string;
  /** Undefined if the action is unavailable from this member's dashboard. */
  readonly confirmation?: Confirmation | undefined;
  /** True if the action changes nothing, so a read-only dashboard offers it too. */
  readonly onlyReads?: boolean;
}

const hasFullLogin = (): boolean => cluster.value?.access.login !== 'local';
/** A learner cannot confirm that its snapshot is up to date. */
const mayDownload = (): boolean => isRoot.value && hasFullLogin() && !isOnLearner.value;
const mayAct = (): boolean => canManage.value && hasQuorum.value;

export function Maintenance() {
  const members = cluster.value?.members ?? [];
  return (
    <div class="page">
      <header>
        <h1>{t('Maintenance')}</h1>
        <span class="quiet">{t('Database size and quota of each member')}</span>
      </header>
      <ul class="files">
        {members.map((member) => (
          <li key={member.id}>
            <b>
              <MemberName member={member} />
            </b>
            {member.view === null ? <span class="quiet">–</span> : <File {...member.view} />}
          </li>
        ))}
      </ul>
      {cluster.value !== undefined && !isRoot.value && (
        <p class="quiet">{t('These operations require the root role.')}</p>
      )}
      <ul class="operations">
        {[...unfinishedMove(), ...actions()].map(({ label, about, command, confirmation: action, onlyReads }) => (
          <li key={label}>
            <div>
              <h2>{label}</h2>
              <p class="quiet">{about}</p>
            </div>
            <Command text={command} />
            {(onlyReads ? mayDownload() : mayAct()) && action !== undefined && (
              <button type="button" onClick={() => showConfirmation(action)}>
                {action.label}…
              </button>
            )}
          </li>
        ))}
      </ul>
      {isRoot.value && hasFullLogin() && <ContinuousBackup />}
    </div>
  );
}

function unfinishedMove(): Action[] {
  const version = cluster.value?.members.find(({ view }) => view?.keptVersion !== undefined)?.view?.keptVersion;
  if (version === undefined) return [];
  const about = t(
    'The cluster version is held at {version}, so members can still be rolled back to that etcd release. Finalizing removes that option.',
    { version },
  );
  return [{ label: t('Finalize the migration from etcd'), about, command: 'quoratectl migrate finalize' }];
}

/** The bar ends where the database would be full: at its quota, or without one at the end of its disk. */
function File({ sizeBytes, inUseBytes, quotaBytes, vitals }: View) {
  const roomBytes = vitals?.diskSizeBytes ? vitals.diskAvailableBytes : undefined;
  const whole = Math.max(quotaBytes ?? sizeBytes + (roomBytes ?? Infinity), sizeBytes, 1);
  const limit =
    quotaBytes !== null
      ? `${t('quota')} ${size(quotaBytes)}`
      : roomBytes === undefined
        ? t('no quota')
        : t('no quota, {size} free on disk', { size: size(roomBytes) });
  const share = (bytes: number) => `${(bytes / whole) * 100}%`;
  const free = sizeBytes - inUseBytes;
  return (
    <>
      <div class="file" aria-hidden="true">
        <div style={{ width: share(inUseBytes) }} />
        <div class="hole" style={{ width: share(free) }} />
      </div>
      <span>
        {t('{size} in use, {free} reclaimable', { size: size(inUseBytes), free: size(free) })}
        {`, ${limit}`}
      </span>
    </>
  );
}

async function compact(revision: number): Promise<string> {
  try {
    await fetchJson('v3/kv/compaction', { revision: String(revision) });
  } catch (cause) {
    if (errorMessage(cause).endsWith('has been compacted')) return t('The history is already compacted.');
    throw cause;
  }
  return t('Compacted the history before revision {n}.', { n: whole(revision) });
}

async function defragment(): Promise<string> {
  const readSize = async () => size(Number((await fetchJson<{ dbSize: string }>('v3/maintenance/status', {})).dbSize));
  const before = await readSize();
  await fetchJson('v3/maintenance/defragment', {});
  return t('Defragmented. The database had {before}, and now has {after}.', { before, after: await readSize() });
}

function actions(): readonly Action[] {
  const revision = ownMember.value?.view?.revision ?? 0;
  const name = ownMember.value === undefined ? '' : nameOf(ownMember.value);
  const alarms = cluster.value?.alarms ?? [];
  return [
    {
      label: t('Compact the key history'),
      about: t('Every write keeps the previous value. Compaction discards these old values to make room for new ones.'),
      command: shellCommand('quoratectl compaction', revision),
      confirmation: {
        title: t('Compact the history before revision {n}?', { n: whole(revision) }),
        consequence: t(
          'Current values are not affected. Older values can no longer be read, and watchers that are behind this revision must restart.',
        ),
        command: shellCommand('quoratectl compaction', revision),
        label: t('Compact history'),
        isDanger: true,
        run: () => compact(revision),
      },
    },
    {
      label: t('Reclaim disk space'),
      about: t(
        'Free space in the database is reused automatically. Defragmentation returns it to the file system. Defragment one member at a time.',
      ),
      command: 'quoratectl defrag --cluster',
      confirmation: {
        title: t('Defragment {name}?', { name }),
        consequence: t(
          'No data is lost, but it takes a while and loads the disk. To defragment another member, open its dashboard.',
        ),
        command: 'quoratectl defrag',
        label: t('Defragment {name}', { name }),
        run: defragment,
      },
    },
    {
      label: t('Disarm alarms'),
      about: alarms.length === 0 ? t('No active alarms.') : alarms.map(({ alarm }) => alarm).join(', '),
      command: 'quoratectl alarm disarm',
      confirmation:
        alarms.length === 0
          ? undefined
          : {
              title: t('Disarm all alarms?'),
              consequence: t(
                'The cluster will accept writes again. If the cause has not been fixed, the alarm will be raised again.',
              ),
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
      about: t('Saves a point-in-time copy of all keys, leases and users to one file. The cluster stays available.'),
      command: 'quoratectl snapshot save backup.db',
      confirmation: backup(),
      onlyReads: true,
    },
  ];
}
