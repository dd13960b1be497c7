/** Puts a finding into words. `doctor`, `top` and the dashboard all use this, so they say the same. */
import { shellCommand } from '../base/shell-word.js';
import { type Advice, advice, filled, shownValues, stepsOf, type Units, type Values } from './advice.js';
import { detailedAdvice, variants } from './detailed-advice.js';
import { type Detailed, type Finding, isAdvised } from './finding.js';
import { type MemberState, namesOf } from './state.js';

type TextsIn<T> = T extends readonly (infer Step)[]
  ? TextsIn<Step>
  : {
      [Key in keyof T]: Key extends 'title' | 'text' ? T[Key] : Key extends 'steps' ? TextsIn<T[Key]> : never;
    }[keyof T];
type Rows = typeof advice & typeof detailedAdvice & typeof variants;
/** Every sentence of a finding. The dashboard must have a translation for each. */
export type Template = { [Kind in keyof Rows]: TextsIn<Rows[Kind]> }[keyof Rows];

export interface Style extends Units {
  /** Fills in a template, after translating it if need be. */
  say(template: Template, values: Values): string;
}

export interface Wording {
  readonly title: string;
  /** What it means for clients. It may be empty. */
  readonly text: string;
  readonly steps: readonly { readonly text: string; readonly command?: string }[];
}

export function wordingOf(finding: Finding, style: Style): Wording {
  const words: Advice<Template> = isAdvised(finding) ? advice[finding.kind] : rowOf(finding);
  const values = isAdvised(finding) ? finding.values : valuesOf(finding);
  // Each member with wrong data is replaced in turn.
  const subjects = finding.kind === 'otherData' ? finding.wrong.map(aboutMember) : [values];
  const say = (text: Template | undefined, given: Values) =>
    text === undefined ? '' : style.say(text, shownValues(given, style)).trimEnd();
  return {
    title: say(words.title, values),
    text: say(words.text, values),
    steps: subjects.flatMap((subject) =>
      stepsOf(words, subject).map(({ text, command }) => ({
        text: say(text, subject),
        ...(command !== undefined && { command: filled(command, shownValues(subject, style)) }),
      })),
    ),
  };
}

function rowOf(found: Detailed): Advice<Template> {
  if (found.kind === 'corrupt' && /^0+$/.test(found.id)) return variants.undecidedAlarm;
  if (found.kind === 'lagging' && found.member.receivesSnapshot) return variants.receivingSnapshot;
  return found.kind === 'stuckDisk' && found.member.stuckWrites === 1
    ? variants.oneStuckWrite
    : detailedAdvice[found.kind];
}

export function reachabilityCommand(member: Pick<MemberState, 'peerUrls'> | undefined): string {
  const url = member?.peerUrls[0] ?? '';
  const tls = url.startsWith('https:') ? ' --cacert PEER_CA_FILE --cert PEER_CERT_FILE --key PEER_KEY_FILE' : '';
  return shellCommand(`curl${tls}`, `${url}/version`);
}

function aboutMember(member: MemberState): Values {
  const { id, name, fullName = name, endpoint, peerUrls, isLearner, fault = '' } = member;
  return {
    ...{ name, endpoint, fault },
    remove: shellCommand('quoratectl member remove', id),
    add: shellCommand('quoratectl member add', fullName, {
      'peer-urls': peerUrls.join(),
      ...(isLearner && { learner: true }),
    }),
    read: shellCommand('quoratectl get KEY --consistency=s', { endpoints: endpoint }),
    reach: reachabilityCommand(member),
  };
}

/** Revisions and counts of entries are strings, so that they get no separators. */
function valuesOf(found: Detailed): Values {
  switch (found.kind) {
    case 'splitClusters':
      return { groups: found.clusters.map(namesOf).join(' | ') };
    case 'splitData':
      return { groups: found.groups.map(namesOf).join(' | ') };
    case 'noQuorum':
    case 'noSpare':
      return { up: found.up, all: found.voters, needed: found.needed };
    case 'otherCluster':
    case 'neverStarted':
    case 'notServing':
    case 'handshakeFails':
    case 'slowLogin':
      return aboutMember(found.member);
    case 'silent': {
      const { name, endpoint, fault } = found.member;
      // Only a program that has called the endpoint itself has a `fault`.
      const names = fault === undefined ? name : `${name}${endpoint && ` at ${endpoint}`}${fault && `: ${fault}`}`;
      const conditions = { isDown: fault ? 1 : 0, isMute: fault ? 0 : 1, hasQuorum: Number(found.hasQuorum) };
      return { ...aboutMember(found.member), names, ...conditions };
    }
    case 'noLeader':
      return { names: namesOf(found.members) };
    case 'otherData':
      return { name: namesOf(found.wrong), others: namesOf(found.right) };
    case 'notCompared': {
      const isDenied = /permission denied|user name is empty/.test(found.fault);
      return {
        names: namesOf(found.members),
        fault: found.fault,
        isDenied: Number(isDenied),
        isLate: Number(!isDenied),
      };
    }
    case 'corrupt':
      return { name: found.member?.name ?? found.id };
    case 'noSpace':
      return {
        name: found.name,
        revision: String(found.revision),
        isLiveData: Number(found.isLiveData),
        hasRoom: Number(found.hasRoom === true),
        isFull: Number(found.hasRoom !== true),
      };
    case 'nearlyFull':
    case 'filling': {
      const { member, sizeBytes, quotaBytes, revision } = found;
      const left = found.kind === 'filling' && { leftSeconds: found.seconds };
      return { name: member.name, sizeBytes, quotaBytes, revision: String(revision), ...left };
    }
    case 'lagging':
      return {
        name: found.member.name,
        n: String(found.member.behindEntries),
        isVoter: Number(!found.member.isLearner),
      };
    case 'slowAnswer':
      return { name: found.member.name, n: found.member.answerMs ?? 0 };
    case 'slowDisk':
      return { name: namesOf(found.members), n: found.syncMs };
    case 'stuckDisk':
      return { name: found.member.name, n: found.member.stuckWrites ?? 0 };
  }
}
