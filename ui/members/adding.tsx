/** Adds a member, and shows its start command until it has started. */
import { signal } from '@preact/signals';
import { shellCommand } from '../../src/base/text/shell-word';
import { visibleText } from '../../src/base/text/visible-text';
import { checkLearnerLimit, limitForNewMember, unknownLimitNames } from '../../src/cluster/replica-limit';
import type { Member } from '../../src/http/ui-api/views';
import { listedNameOf, type NewMember, requested, requestFor } from '../api/added-members';
import { fetchJson } from '../api/api';
import { cluster } from '../api/cluster';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { useSubmission } from '../components/submission';
import { TextInput } from '../components/text-input';
import { defaultClientUrlOf, isMemberUrl, isMoreOpen, listenUrlOf } from './new-member-urls';

const [typedName, typedPeerUrl, typedClientUrl] = [signal(''), signal('http://'), signal('')];

const unstartedAmong = (members: readonly Member[]) => members.flatMap((member) => requestFor(member) ?? []);

function checkName(name: string, taken: readonly string[]): void {
  if (/^\s|\s$|[,=]/.test(name))
    throw new Error(t('A name cannot contain a comma or "=", or begin or end with a space.'));
  if (taken.includes(name)) throw new Error(t('A member named {name} already exists.', { name }));
}

function checkUrl(url: string, taken: readonly string[]): void {
  if (!isMemberUrl(url)) throw new Error(t('{url} must have the form http://HOST:PORT or https://HOST:PORT.', { url }));
  if (taken.includes(url)) throw new Error(t('{url} is already in use.', { url }));
}

async function add(typed: Pick<NewMember, 'name' | 'peerUrl' | 'clientUrl'>, members: readonly Member[]) {
  const unstarted = unstartedAmong(members);
  const taken = [
    ...members.flatMap(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls]),
    ...unstarted.map(({ clientUrl }) => clientUrl),
  ];
  checkName(typed.name, members.map(listedNameOf));
  checkUrl(typed.peerUrl, taken);
  checkUrl(typed.clientUrl, [...taken, typed.peerUrl]);
  const limits = members.map((each) => ({ ...each, learnersMax: each.view?.vitals?.learnersMax }));
  const fault = checkLearnerLimit(limits);
  if (fault !== undefined) throw new Error(visibleText(fault));
  const added: NewMember = {
    ...typed,
    learnersMax: limitForNewMember(limits) ?? 1,
    unchecked: limits.some(({ isLearner }) => isLearner) ? visibleText(unknownLimitNames(limits).join(', ')) : '',
  };
  requested.value = JSON.stringify([...unstarted, added]);
  await fetchJson('v3/cluster/member/add', { peerURLs: [typed.peerUrl], isLearner: true });
}

export function Adding() {
  const members = cluster.value?.members ?? [];
  const [name, peerUrl] = [typedName.value, typedPeerUrl.value];
  const defaultClientUrl = defaultClientUrlOf(
    peerUrl,
    members.flatMap((each) => each.clientUrls),
  );
  const { refusal, isSending, submit } = useSubmission(async () => {
    await add({ name, peerUrl, clientUrl: typedClientUrl.value || defaultClientUrl }, members);
    [typedName.value, typedPeerUrl.value, typedClientUrl.value] = ['', 'http://', ''];
  });
  return (
    <section class="adding">
      <h2>{t('Add a member')}</h2>
      <p class="quiet">{t('It joins as a learner: it receives all data, but does not vote until you promote it.')}</p>
      <form class="filters" onSubmit={submit}>
        <TextInput required aria-label={t('Name')} placeholder={t('Name')} text={typedName} />
        <TextInput type="url" required class="mono" size={30} aria-label={t('Peer URL')} text={typedPeerUrl} />
        <TextInput
          type="url"
          required={defaultClientUrl === ''}
          class="mono"
          size={30}
          aria-label={t('Client URL')}
          placeholder={defaultClientUrl || t('Client URL')}
          text={typedClientUrl}
        />
        <button type="submit" aria-disabled={isSending}>
          {t('Add as learner')}
        </button>
      </form>
      {name !== '' && (
        <Command text={shellCommand('quoratectl member add', name, { learner: true, 'peer-urls': peerUrl })} />
      )}
      {refusal !== '' && (
        <p class="bad" role="alert">
          {refusal}
        </p>
      )}
      {unstartedAmong(members).map((added) => (
        <HowToStart key={added.peerUrl} added={added} members={members} />
      ))}
    </section>
  );
}

function HowToStart({ added, members }: { added: NewMember; members: readonly Member[] }) {
  const { name, peerUrl, clientUrl, learnersMax, unchecked } = added;
  const started = members.filter((each) => each.name !== '');
  const [peerUrls, clientUrls] = [started.flatMap((each) => each.peerUrls), started.flatMap((each) => each.clientUrls)];
  const exposedUrls = [
    ...(isMoreOpen(peerUrl, peerUrls) ? [peerUrl] : []),
    ...(isMoreOpen(clientUrl, clientUrls) ? [clientUrl] : []),
  ];
  const command = shellCommand('quorate', {
    name,
    ui: 'on',
    'initial-advertise-peer-urls': peerUrl,
    'listen-peer-urls': listenUrlOf(peerUrl),
    'advertise-client-urls': clientUrl,
    'listen-client-urls': listenUrlOf(clientUrl),
    ...(learnersMax > 1 && { 'max-learners': learnersMax }),
    'initial-cluster-state': 'existing',
    'initial-cluster': members.flatMap((each) => each.peerUrls.map((url) => `${listedNameOf(each)}=${url}`)).join(','),
  });
  return (
    <>
      <p role="status">{t('{name} was added. Start it on its host:', { name })}</p>
      {exposedUrls.map((url) => (
        <p key={url} class="bad" role="alert">
          {t('{url} is more open than the URLs that the members advertise. Check this before you start it.', { url })}
        </p>
      ))}
      <Command text={command} />
      {command.includes('//IP:') && <p>{t('Replace IP with the address on which it should listen.')}</p>}
      {[command, ...clientUrls].some((text) => text.includes('https:')) && (
        <p>{t('Add the TLS flags of the other members, with its own certificate.')}</p>
      )}
      {unchecked !== '' && (
        <p role="alert">
          {t('The --max-learners of {names} is unknown. All members need the same limit.', { names: unchecked })}
        </p>
      )}
    </>
  );
}
