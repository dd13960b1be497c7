/** The members page: one column per member for easy comparison, and membership actions. */

import { shellCommand } from '../../src/base/text/shell-word';
import { visibleText } from '../../src/base/text/visible-text';
import { type ThreadUse, threadUseOf } from '../../src/diagnosis/vitals';
import type { Member } from '../../src/http/ui-api/views';
import { canManage, isRoot } from '../api/access';
import { listedNameOf } from '../api/added-members';
import { fetchJson } from '../api/api';
import { cluster, leader, removedId } from '../api/cluster';
import { decimalOf } from '../api/ids';
import { followingRoleOf, nameOf, quorumIn, votersAmong } from '../api/membership';
import { t } from '../app/texts';
import type { Effect } from '../components/action';
import { type Confirmation, showConfirmation } from '../components/confirmation';
import { size, whole, withMs } from '../components/format';
import { dashboardUrlOf, MemberLink, MemberName } from '../components/member-link';
import { Events } from '../events/events';
import { isSilent } from '../live/findings/presentation';
import { lagText } from '../live/findings/speed';
import { lastOf } from '../live/time-series';
import { Adding } from './adding';

type Fact = readonly [name: string, value: (member: Member) => string, isCode?: boolean];

function facts(): readonly Fact[] {
  const followerOf = ({ id }: Member) => leader.value?.view?.followers.find((each) => each.id === id);
  const behind = (member: Member) => {
    const n = lagText(followerOf(member), leader.value);
    return n === '–' ? n : t('{n} writes', { n });
  };
  const isShortened = cluster.value?.members.some((member) => nameOf(member) !== listedNameOf(member));
  return [
    ...(isShortened ? [[t('Name'), (member) => visibleText(listedNameOf(member)), true] satisfies Fact] : []),
    [t('Role'), (member) => roleOf(member)],
    [t('Behind the leader'), behind],
    [t('Response time'), (member) => withMs(isSilent(member) ? null : (followerOf(member)?.answerP50 ?? null))],
    [t('Disk sync, p99'), ({ id, view }) => withMs(view === null ? null : (lastOf(id, 'syncP99')?.value ?? null))],
    [t('Database'), ({ view }) => (view === null ? '–' : size(view.sizeBytes))],
    ['CPU', ({ view }) => (view?.cpuCores == null ? '–' : `${whole(view.cpuCores * 100)} %`)],
    [t('Thread in use'), ({ view }) => threadText(threadUseOf(view?.vitals))],
    [t('Memory'), ({ view }) => partOf(view?.vitals?.residentBytes, view?.vitals?.memoryLimitBytes)],
    [
      t('Free disk'),
      ({ view }) =>
        view?.vitals?.diskSizeBytes ? partOf(view.vitals.diskAvailableBytes, view.vitals.diskSizeBytes) : '–',
    ],
    [t('Watchers'), ({ view }) => (view === null ? '–' : whole(view.watchers))],
    [t('Version'), ({ view, state }) => view?.program ?? (state === 'withoutMetrics' ? 'etcd' : '–')],
    [t('Client URLs'), ({ clientUrls }) => clientUrls.join(' ') || '–', true],
    [t('Peer URLs'), ({ peerUrls }) => peerUrls.join(' '), true],
    ['ID', ({ id }) => id, true],
  ];
}

function threadText(use: ThreadUse | undefined): string {
  if (use === undefined) return '–';
  const percent = (share: number) => `${whole(share * 100)} %`;
  const classes = use.classes.map(({ name, share }) => `${name} ${percent(share)}`).join(', ');
  return classes === '' ? percent(use.share) : `${percent(use.share)}: ${classes}`;
}

function partOf(bytes: number | undefined, allBytes = 0): string {
  if (bytes === undefined) return '–';
  return allBytes > 0 ? t('{unit} of {quota}', { unit: size(bytes), quota: size(allBytes) }) : size(bytes);
}

function roleOf(member: Member): string {
  if ((member.repair ?? member.view?.repair) !== undefined) return t('repairing');
  if (isSilent(member)) return t(member.name === '' ? 'not started' : 'not responding');
  return t(member.id === leader.value?.id ? 'leader' : followingRoleOf(member));
}

export function Members() {
  const members = cluster.value?.members ?? [];
  const { up, all, needed: quorum, spare } = quorumIn(members);
  const counts = { quorum, n: all, up, spare };
  return (
    <div class="page">
      <header>
        <h1>{t('Members')}</h1>
        <span class="quiet">
          {up < quorum
            ? t('A quorum needs {quorum} of {n} members, but only {up} can be reached from this member.', counts)
            : t('A quorum needs {quorum} of {n} members. {spare} more can fail.', counts)}
          {all < members.length && ` ${t('Replicas and other learners do not count toward the quorum.')}`}
        </span>
      </header>
      <div class="scroll">
        <table class="sheet members">
          <thead>
            <tr>
              <td />
              {members.map((member) => (
                <th key={member.id} scope="col" data-leads={member.id === leader.value?.id}>
                  <MemberName member={member} />
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {facts().map(([name, value, isCode = false]) => (
              <tr key={name}>
                <th scope="row">{name}</th>
                {members.map((member) => (
                  <td key={member.id} class={isCode ? 'mono' : ''}>
                    {value(member)}
                  </td>
                ))}
              </tr>
            ))}
            {canManage.value && (
              <tr>
                <td />
                {members.map((member) => (
                  <td key={member.id}>
                    <div class="acts">
                      {actionsFor(member).map((action) => (
                        <button type="button" key={action.label} onClick={() => showConfirmation(action)}>
                          {action.label}…
                        </button>
                      ))}
                    </div>
                  </td>
                ))}
              </tr>
            )}
          </tbody>
        </table>
      </div>
      {canManage.value && leader.value !== undefined && leader.value.id !== cluster.value?.seenFrom && (
        <p class="quiet">
          {t('Only the leader can transfer leadership.')}{' '}
          {dashboardUrlOf(leader.value) !== undefined && (
            <>
              {t('Open its dashboard:')} <MemberLink member={leader.value} hash="#/members" />
            </>
          )}
        </p>
      )}
      {cluster.value !== undefined && !isRoot.value && (
        <p class="quiet">{t('Changing the members requires the root role.')}</p>
      )}
      {canManage.value && <Adding />}
      <Events />
    </div>
  );
}

function actionsFor(member: Member): readonly Confirmation[] {
  const [name, { id, isLearner }] = [nameOf(member), member];
  const leads = id === leader.value?.id;
  // Only the leader can transfer leadership.
  const isFromLeader = leader.value !== undefined && leader.value.id === cluster.value?.seenFrom;
  const found: Confirmation[] = [];
  // A learner that has stopped may be a replica.
  if (followingRoleOf(member) === 'learner' && (member.name === '' || !isSilent(member)))
    found.push({
      title: t('Promote {name} to a voting member?', { name }),
      consequence: t('It will count toward the quorum. Promotion is rejected until the learner has caught up.'),
      command: shellCommand('quoratectl member promote', id),
      label: t('Promote {name}', { name }),
      run: () => fetchJson('v3/cluster/member/promote', { ID: decimalOf(id) }),
    });
  if (!isLearner && !leads && isFromLeader && !isSilent(member))
    found.push({
      title: t('Transfer leadership to {name}?', { name }),
      consequence: t('Writes pause briefly. No data is moved, and you can transfer leadership back.'),
      command: shellCommand('quoratectl move-leader', id),
      label: t('Make {name} the leader', { name }),
      run: () => fetchJson('v3/maintenance/transfer-leadership', { targetID: decimalOf(id) }),
    });
  // The cluster rejects the removal of its only voter.
  if (!isLearner && votersAmong(cluster.value?.members ?? []).length === 1) return found;
  found.push({
    title: t('Remove {name} from the cluster?', { name: visibleText(listedNameOf(member)) }),
    consequence: [
      t('{name} will shut down, and its data directory cannot be reused.', { name }),
      ...(id === cluster.value?.seenFrom
        ? [t('It serves this page, so you will have to continue on another member.')]
        : []),
    ].join(' '),
    command: shellCommand('quoratectl member remove', id),
    label: t('Remove {name}', { name }),
    isDanger: true,
    async readEffect() {
      const effect = afterRemoval(member);
      return () => effect;
    },
    async run() {
      await fetchJson('v3/cluster/member/remove', { ID: decimalOf(id) });
      removedId.value = id;
    },
  });
  return found;
}

/** Describes the fault tolerance after removing a member, based on the members that are responding now. */
function afterRemoval({ id, isLearner }: Member): Effect {
  if (isLearner) return { text: t('It is a learner, so fault tolerance is not affected.') };
  const { all: n, spare } = quorumIn((cluster.value?.members ?? []).filter((each) => each.id !== id));
  if (n === 0) return { text: t('This is the last voting member, so it cannot be removed.'), isObsolete: true };
  if (spare < 0) return { text: t('Too few of the other members are responding. Writes will stop immediately.') };
  if (spare === 0) return { text: t('Voting members left: {n}. One more failure will stop writes.', { n }) };
  return { text: t('Voting members left: {n}, of which {spare} can fail.', { n, spare }) };
}
