/** Formats a finding as text, for `doctor`, `top` and the dashboard alike. */
import { shellCommand } from '../base/text/shell-word.js';
import { type Advice, advice, fillTemplate, formatValues, stepsOf, type Units, type Values } from './advice.js';
import { detailedAdvice, postponedText, variants } from './detailed-advice.js';
import { type DetailedFinding, type Finding, isSimple } from './finding.js';
import { type MemberState, namesOf } from './state.js';

type TextsIn<T> = T extends readonly (infer Step)[]
  ? TextsIn<Step>
  : {
      [Key in keyof T]: Key extends 'title' | 'text' ? T[Key] : Key extends 'steps' ? TextsIn<T[Key]> : never;
    }[keyof T];
type Rows = typeof advice & typeof detailedAdvice & typeof variants;
/** Every sentence of a finding. The dashboard must have a translation for each. */
export type Template = { [Kind in keyof Rows]: TextsIn<Rows[Kind]> }[keyof Rows] | typeof postponedText;

export interface Style extends Units {
  /** Fills in a template, after translating it if need be. */
  say(template: Template, values: Values): string;
}

export interface Wording {
  readonly title: string;
  /** The impact on clients. It may be empty. */
  readonly text: string;
  readonly steps: readonly { readonly text: string; readonly command?: string }[];
}

export function wordingOf(finding: Finding, style: Style): Wording {
  const template: Advice<Template> = templateOf(finding);
  const values = isSimple(finding) ? finding.values : valuesOf(finding);
  // For `otherData`, repeat the steps for each member with wrong data.
  const subjects = finding.kind === 'otherData' ? finding.wrong.map(memberValues) : [values];
  const format = (text: Template | undefined, args: Values) =>
    text === undefined ? '' : style.say(text, formatValues(args, style)).trimEnd();
  const steps = subjects.flatMap((subject) =>
    stepsOf(template, subject).map(({ text, command }) => ({
      text: format(text, subject),
      ...(command !== undefined && { command: fillTemplate(command, formatValues(subject, style)) }),
    })),
  );
  const blockedAt = steps.findIndex(({ command = '' }) => needsQuorum.test(command));
  const postponed = { text: format(postponedText, {}) };
  return {
    title: format(template.title, values),
    text: format(template.text, values),
    steps: finding.lacksQuorum && blockedAt >= 0 ? [...steps.slice(0, blockedAt), postponed] : steps,
  };
}

const needsQuorum =
  /^quoratectl (member (add|remove|update|promote)|alarm disarm|compaction|del|put|lease revoke|user add|auth enable|downgrade|migrate finalize)\b/;

function templateOf(finding: Finding): Advice<Template> {
  if (finding.lacksQuorum && finding.kind === 'neverStarted') return variants.neverStartedWithoutQuorum;
  if (finding.lacksQuorum && finding.kind === 'peerUrlsDiffer') return variants.peerUrlsDifferWithoutQuorum;
  if (isSimple(finding)) return advice[finding.kind];
  if (finding.kind === 'corrupt' && /^0+$/.test(finding.id)) return variants.undecidedAlarm;
  if (finding.kind === 'lagging' && finding.member.receivesSnapshot) return variants.receivingSnapshot;
  return finding.kind === 'stuckDisk' && finding.member.stuckWrites === 1
    ? variants.oneStuckWrite
    : detailedAdvice[finding.kind];
}

export function reachabilityCommand(member: Pick<MemberState, 'peerUrls'> | undefined): string {
  const url = member?.peerUrls[0] ?? '';
  const tls = url.startsWith('https:') ? ' --cacert PEER_CA_FILE --cert PEER_CERT_FILE --key PEER_KEY_FILE' : '';
  return shellCommand(`curl${tls}`, `${url}/version`);
}

function memberValues(member: MemberState): Values {
  const { id, name, fullName = name, endpoint, peerUrls, isLearner, error = '' } = member;
  return {
    ...{ name, endpoint, fault: error, peerUrls: peerUrls.join() },
    remove: shellCommand('quoratectl member remove', id),
    add: shellCommand('quoratectl member add', fullName, {
      'peer-urls': peerUrls.join(),
      ...(isLearner && { learner: true }),
    }),
    read: shellCommand('quoratectl get KEY --consistency=s', { endpoints: endpoint }),
    reach: reachabilityCommand(member),
  };
}

/** Returns a template's values. Revisions and entry counts are strings, to avoid thousands separators. */
function valuesOf(finding: DetailedFinding): Values {
  switch (finding.kind) {
    case 'splitClusters':
      return { groups: finding.clusters.map(namesOf).join(' | ') };
    case 'splitData':
      return { groups: finding.groups.map(namesOf).join(' | ') };
    case 'noQuorum':
    case 'noSpare':
      return { up: finding.up, all: finding.voters, needed: finding.needed };
    case 'otherCluster':
    case 'neverStarted':
    case 'notServing':
    case 'handshakeFails':
    case 'slowLogin':
      return memberValues(finding.member);
    case 'silent': {
      const { name, endpoint, error } = finding.member;
      // `error` is set only if this program has called the endpoint directly.
      const names = error === undefined ? name : `${name}${endpoint && ` at ${endpoint}`}${error && `: ${error}`}`;
      const conditions = { isDown: error ? 1 : 0, isMute: error ? 0 : 1, hasQuorum: Number(finding.hasQuorum) };
      return { ...memberValues(finding.member), names, ...conditions };
    }
    case 'noLeader':
      return { names: namesOf(finding.members) };
    case 'otherData':
      return { name: namesOf(finding.wrong), others: namesOf(finding.right) };
    case 'notCompared': {
      const isDenied = /permission denied|user name is empty/.test(finding.fault);
      return {
        names: namesOf(finding.members),
        fault: finding.fault,
        isDenied: Number(isDenied),
        isLate: Number(!isDenied),
      };
    }
    case 'corrupt':
      return { name: finding.member?.name ?? finding.id };
    case 'noSpace':
      return {
        name: finding.name,
        revision: String(finding.revision),
        isLiveData: Number(finding.isLiveData),
        mayBeLiveData: Number(!finding.isLiveData && finding.hasRoom !== true),
        hasRoom: Number(finding.hasRoom === true),
        isFull: Number(finding.hasRoom !== true),
      };
    case 'nearlyFull':
    case 'filling': {
      const { member, sizeBytes, quotaBytes, revision } = finding;
      const left = finding.kind === 'filling' && { leftSeconds: finding.seconds };
      return { name: member.name, sizeBytes, quotaBytes, revision: String(revision), ...left };
    }
    case 'lagging':
      return {
        name: finding.member.name,
        n: String(finding.member.behindEntries),
        isVoter: Number(!finding.member.isLearner),
      };
    case 'slowAnswer':
      return { name: finding.member.name, n: finding.member.responseMs ?? 0 };
    case 'slowDisk':
      return { name: namesOf(finding.members), n: finding.syncMs };
    case 'stuckDisk':
      return { name: finding.member.name, n: finding.member.stuckWrites ?? 0 };
  }
}
