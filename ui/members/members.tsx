/** The members page: one column per member for easy comparison, and membership actions. */

import { useState } from 'preact/hooks';
import { shellCommand } from '../../src/base/text/shell-word';
import { visibleText } from '../../src/base/text/visible-text';
import { checkLearnerLimit, limitForNewMember, unknownLimitNames } from '../../src/cluster/replica-limit';
import { type ThreadUse, threadUseOf } from '../../src/diagnosis/vitals';
import type { Member } from '../../src/http/ui-api/views';
import { canManage } from '../api/access';
import { fetchJson } from '../api/api';
import { cluster, leader } from '../api/cluster';
import { decimalOf } from '../api/ids';
import { followingRoleOf, fullNameOf, nameOf, quorumOf, votersAmong } from '../api/membership';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { type Confirmation, showConfirmation } from '../components/confirmation';
import { size, whole, withMs } from '../components/format';
import { dashboardUrlOf, MemberLink, MemberName } from '../components/member-link';
import { useSubmission } from '../components/submission';
import { Events } from '../events/events';
import { isSilent } from '../live/findings/presentation';
import { lagText } from '../live/findings/speed';
import { lastOf } from '../live/time-series';
import { defaultClientUrlOf, isMemberUrl, isMoreOpen, listenUrlOf } from './new-member-urls';

type Fact = readonly [name: string, value: (member: Member) => string, isCode?: boolean];

function facts(): readonly Fact[] {
  const followerOf = ({ id }: Member) => leader.value?.view?.followers.find((each) => each.id === id);
  const behind = (member: Member) => {
    const n = lagText(followerOf(member), leader.value);
    return n === '–' ? n : t('{n} writes', { n });
  };
  const isShortened = cluster.value?.members.some((member) => nameOf(member) !== fullNameOf(member));
  return [
    ...(isShortened ? [[t('Name'), (member) => visibleText(fullNameOf(member)), true] satisfies Fact] : []),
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
  if (isSilent(member)) return t('not responding');
  return t(member.id === leader.value?.id ? 'leader' : followingRoleOf(member));
}

export function Members() {
  const members = cluster.value?.members ?? [];
  const voters = votersAmong(members);
  const quorum = quorumOf(voters.length);
  const up = voters.filter((member) => !isSilent(member)).length;
  const counts = { quorum, n: voters.length, up, spare: up - quorum };
  return (
    <div class="page">
      <header>
        <h1>{t('Members')}</h1>
        <span class="quiet">
          {up < quorum
            ? t('A quorum needs {quorum} of {n} members, but only {up} can be reached from this member.', counts)
            : t('A quorum needs {quorum} of {n} members. {spare} more can fail.', counts)}
          {voters.length < members.length && ` ${t('Replicas and other learners do not count toward the quorum.')}`}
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
  found.push({
    title: t('Remove {name} from the cluster?', { name: visibleText(fullNameOf(member)) }),
    consequence: `${afterRemoval(member)} ${t('{name} will shut down, and its data directory cannot be reused.', { name })}`,
    command: shellCommand('quoratectl member remove', id),
    label: t('Remove {name}', { name }),
    isDanger: true,
    run: () => fetchJson('v3/cluster/member/remove', { ID: decimalOf(id) }),
  });
  return found;
}

/** Describes the fault tolerance after removing a member, based on the members that are responding now. */
function afterRemoval({ id, isLearner }: Member): string {
  if (isLearner) return t('It is a learner, so fault tolerance is not affected.');
  const rest = votersAmong(cluster.value?.members ?? []).filter((each) => each.id !== id);
  const spare = rest.filter((member) => !isSilent(member)).length - quorumOf(rest.length);
  if (rest.length === 0) return t('This is the last voting member. Removing it destroys the cluster.');
  if (spare < 0) return t('Too few of the other members are responding. Writes will stop immediately.');
  if (spare === 0) return t('Voting members left: {n}. One more failure will stop writes.', { n: rest.length });
  return t('Voting members left: {n}, of which {spare} can fail.', { n: rest.length, spare });
}

function checkUrl(url: string, taken: readonly string[]): void {
  if (!isMemberUrl(url)) throw new Error(t('{url} must have the form http://HOST:PORT or https://HOST:PORT.', { url }));
  if (taken.includes(url)) throw new Error(t('{url} is already in use.', { url }));
}

function Adding() {
  const [name, setName] = useState('');
  const [url, setUrl] = useState('http://');
  const [typedClientUrl, setClientUrl] = useState('');
  const peerUrls = cluster.value?.members.flatMap((each) => each.peerUrls) ?? [];
  const clientUrls = cluster.value?.members.flatMap((each) => each.clientUrls) ?? [];
  const defaultClientUrl = defaultClientUrlOf(url, clientUrls);
  const clientUrl = typedClientUrl || defaultClientUrl;
  const [added, setAdded] = useState('');
  const [unchecked, setUnchecked] = useState('');
  const [exposedUrls, setExposedUrls] = useState<readonly string[]>([]);
  const { refusal, submit } = useSubmission(async () => {
    checkUrl(url, [...peerUrls, ...clientUrls]);
    checkUrl(clientUrl, [...peerUrls, ...clientUrls, url]);
    const others = (cluster.value?.members ?? []).flatMap((each) =>
      each.peerUrls.map((peerUrl) => `${each.name}=${peerUrl}`),
    );
    const limits = (cluster.value?.members ?? []).map((each) => ({
      ...each,
      learnersMax: each.view?.vitals?.learnersMax,
    }));
    const fault = checkLearnerLimit(limits);
    if (fault !== undefined) throw new Error(visibleText(fault));
    const learnersMax = limitForNewMember(limits) ?? 1;
    await fetchJson('v3/cluster/member/add', { peerURLs: [url], isLearner: true });
    setUnchecked(limits.some(({ isLearner }) => isLearner) ? visibleText(unknownLimitNames(limits).join(', ')) : '');
    setExposedUrls([
      ...(isMoreOpen(url, peerUrls) ? [url] : []),
      ...(isMoreOpen(clientUrl, clientUrls) ? [clientUrl] : []),
    ]);
    // The cluster does not list this URL until the member has started, so `checkUrl` would accept it again.
    setClientUrl('');
    setAdded(
      shellCommand('quorate', {
        name,
        'initial-advertise-peer-urls': url,
        'listen-peer-urls': listenUrlOf(url),
        'advertise-client-urls': clientUrl,
        'listen-client-urls': listenUrlOf(clientUrl),
        'initial-cluster-state': 'existing',
        'initial-cluster': [...others, `${name}=${url}`].join(','),
        ...(learnersMax > 1 && { 'max-learners': learnersMax }),
      }),
    );
  });
  return (
    <section class="adding">
      <h2>{t('Add a member')}</h2>
      <p class="quiet">{t('It joins as a learner: it receives all data, but does not vote until you promote it.')}</p>
      <form class="filters" onSubmit={submit}>
        <input
          type="text"
          required
          aria-label={t('Name')}
          placeholder={t('Name')}
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
        <input
          type="url"
          required
          class="mono"
          size={30}
          aria-label={t('Peer URL')}
          value={url}
          onInput={(event) => setUrl(event.currentTarget.value)}
        />
        <input
          type="url"
          required={defaultClientUrl === ''}
          class="mono"
          size={30}
          aria-label={t('Client URL')}
          placeholder={defaultClientUrl || t('Client URL')}
          value={typedClientUrl}
          onInput={(event) => setClientUrl(event.currentTarget.value)}
        />
        <button type="submit">{t('Add as learner')}</button>
      </form>
      {name !== '' && (
        <Command text={shellCommand('quoratectl member add', name, { learner: true, 'peer-urls': url })} />
      )}
      {refusal !== '' && (
        <p class="bad" role="alert">
          {refusal}
        </p>
      )}
      {added !== '' && (
        <>
          <p role="status">{t('Member added. Start it on its host:')}</p>
          {exposedUrls.map((url) => (
            <p key={url} class="bad" role="alert">
              {t('{url} is more open than the URLs that the members advertise. Check this before you start it.', {
                url,
              })}
            </p>
          ))}
          <Command text={added} />
          {added.includes('//IP:') && <p>{t('Replace IP with the address on which it should listen.')}</p>}
          {[added, ...peerUrls, ...clientUrls].some((text) => text.includes('https:')) && (
            <p>{t('Add the TLS flags of the other members, with its own certificate.')}</p>
          )}
          {unchecked !== '' && (
            <p role="alert">
              {t('The --max-learners of {names} is unknown. All members need the same limit.', { names: unchecked })}
            </p>
          )}
        </>
      )}
    </section>
  );
}
