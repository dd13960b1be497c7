/** The implementation of `quoratectl migrate check`, loaded on demand. */

import { readFileSync } from 'node:fs';
import { errorText } from '../../base/error-text.js';
import { idToHex } from '../../base/ids.js';
import { fieldOf } from '../../base/text/json.js';
import { readJson } from '../../base/text/json-file.js';
import { withoutCredentials } from '../../base/text/redact.js';
import { decodeTextFile } from '../../base/text/text-file.js';
import { visibleText } from '../../base/text/visible-text.js';
import { shortVersion } from '../../cluster/version.js';
import { openBundle } from '../bundle.js';
import { colored } from '../ctl/color.js';
import { addFlagsToAdvice, connectionFlagsOf } from '../ctl/context/connection-flags.js';
import { badArguments, badFeature, exitCode, Failure, goErrorText, invalidInput, isExpected } from '../ctl/failure.js';
import type { Session } from '../ctl/session.js';
import { readInput } from '../ctl/stdin.js';
import { type CheckResult, type Cluster, clusterFindings, type Finding, unchecked, v2Findings } from './findings.js';
import type { MemberFlags } from './member-flags.js';
import { examineCluster } from './running-cluster.js';
import type { TakeoverStep } from './statefulset/step.js';
import { type Step, stepsFor } from './steps.js';

interface Report {
  readonly verdict: 'ready' | 'blocked' | 'incomplete';
  readonly cluster: Cluster | undefined;
  readonly findings: readonly Finding[];
  readonly steps: readonly Step[];
}

export async function check(session: Session): Promise<void> {
  session.configure();
  if (session.format !== 'simple' && session.format !== 'json')
    throw badFeature('migrate check supports the output formats simple and json');
  checkArguments(session);
  const flags = await flagsOf(session);
  const { cluster, findings } = await examine(session, flags).catch((cause: unknown): CheckResult => {
    if (!isExpected(cause) || (cause instanceof Failure && cause.exitCode === exitCode.badArguments)) throw cause;
    const hint = session.isGiven('data-dir') ? [] : ['To read the files of a stopped member, add --data-dir.'];
    return { cluster: undefined, findings: [unchecked(goErrorText(cause), ...hint)] };
  });
  const clusterChecks =
    cluster === undefined ? [] : [...clusterFindings(cluster, flags?.config), ...v2Findings(cluster, flags?.config)];
  const full = reportOf(cluster, [...findings, ...clusterChecks, ...(flags?.findings ?? [])]);
  const report = withConnectionFlags(session, session.isGiven('members') ? { ...full, steps: [] } : full);
  if (session.format === 'json') session.print(`${jsonOf(report)}\n`);
  else session.print(textOf(report));
  if (report.verdict !== 'ready')
    throw new Failure('', report.verdict === 'blocked' ? exitCode.error : exitCode.badConnection);
}

/** Runs `migrate statefulset`. It prints the Helm values to stdout, and everything else to stderr. */
export async function checkStatefulSet(session: Session): Promise<void> {
  const [name, ...flags] = session.args;
  if (name === undefined || name.startsWith('-') || (flags.length > 0 && !session.line.argv.includes('--')))
    throw badArguments("migrate statefulset takes the name of a StatefulSet, and etcd's flags after --");
  const step = takeoverStepOf(session, flags);
  const items = await pipedItems();
  const { findings, valuesFile } = (await loadEtcdFiles()).runStep(items, name, step);
  const report = reportOf(undefined, findings);
  if (step.kind === 'plan' || findings.length > 0) session.output.err(textOf(report));
  if (report.verdict !== 'ready') throw new Failure('', exitCode.error);
  session.print(valuesFile);
}

async function pipedItems() {
  const expected = 'standard input must be the output of kubectl get -o json: see --help';
  const text = decodeTextFile(process.stdin.isTTY ? new Uint8Array() : await readInput());
  let items: unknown;
  try {
    if (!text.ok) throw new Error(text.why);
    items = fieldOf(readJson(text.value.trim() === '' ? '{}' : text.value), 'items');
  } catch (cause) {
    throw invalidInput(`${expected}\nHint: ${errorText(cause)}`);
  }
  if (!Array.isArray(items)) throw invalidInput(expected);
  return items;
}

function takeoverStepOf(session: Session, flags: readonly string[]): TakeoverStep {
  const [flag, ...others] = ['old-values', 'move-to', 'return-to', 'image', 'etcd-version'].filter((each) =>
    session.isGiven(each),
  );
  for (const each of ['old-statefulset', 'accept'])
    if (session.isGiven(each) && !session.isGiven('return-to')) throw badArguments(`--${each} needs --return-to`);
  if (flag === undefined || flag === 'image' || flag === 'etcd-version')
    return { kind: 'plan', flags, image: session.text('image'), etcdVersion: etcdVersionOf(session) };
  if (others.length > 0 || flags.length > 0)
    throw badArguments(`--${flag} cannot be combined with ${others.length > 0 ? `--${others[0]}` : "etcd's flags"}`);
  const value = session.text(flag);
  if (value === '') throw badArguments(`empty string is passed to --${flag} option`);
  if (flag === 'old-values') return { kind: 'oldValues', release: value };
  if (flag === 'move-to') return { kind: 'detached', newRelease: value };
  if (!session.isGiven('old-statefulset')) throw badArguments('--return-to needs --old-statefulset');
  const [manifest, saved] = [textOfFile(session, flag), textOfFile(session, 'old-statefulset')];
  return {
    kind: 'return',
    manifest,
    saved,
    accepted: session
      .text('accept')
      .split(',')
      .filter((path) => path !== ''),
  };
}

function textOfFile(session: Session, flag: string): string {
  try {
    const text = decodeTextFile(readFileSync(session.text(flag)));
    if (!text.ok) throw new Error(text.why);
    return text.value;
  } catch (cause) {
    throw invalidInput(`cannot read --${flag}: ${errorText(cause)}`);
  }
}

/** The value of `--etcd-version` without its patch level, or an empty string. */
function etcdVersionOf(session: Session): string {
  if (!session.isGiven('etcd-version')) return '';
  const version = /^v?(3\.\d+)(\.\d+\S*)?$/.exec(session.text('etcd-version').trim())?.[1];
  if (version === undefined) throw badArguments('--etcd-version must be a version such as 3.5');
  return version;
}

function checkArguments(session: Session): void {
  const { args, line } = session;
  const dashes = line.argv.indexOf('--');
  if (args.length > (dashes < 0 ? 0 : line.argv.length - dashes - 1))
    throw badArguments("migrate check takes a directory with --data-dir, and etcd's flags after --");
  for (const flag of ['data-dir', 'wal-dir', 'config-file', 'members'])
    if (session.isGiven(flag) && session.text(flag) === '')
      throw badArguments(`empty string is passed to --${flag} option`);
  for (const flag of ['members', 'etcd-version'])
    if (session.isGiven(flag) && session.isGiven('data-dir')) throw badArguments(`--${flag} needs a running cluster`);
  if (session.isGiven('wal-dir') && !session.isGiven('data-dir')) throw badArguments('--wal-dir needs --data-dir');
}

type EtcdFiles = typeof import('./etcd-files.js');

async function loadEtcdFiles(): Promise<EtcdFiles> {
  // Importing through a variable keeps the module out of this bundle.
  const module = './etcd-files.js';
  return (openBundle('etcd-files')?.run() ?? (await import(module))) as EtcdFiles;
}

/** Checks the member's configuration. Returns undefined if none was given. */
async function flagsOf(session: Session): Promise<MemberFlags | undefined> {
  const file = session.isGiven('config-file') ? [`--config-file=${session.text('config-file')}`] : [];
  const words = [...session.args, ...file];
  if (words.length === 0 && !Object.keys(process.env).some((name) => name.startsWith('ETCD_'))) return undefined;
  return (await loadEtcdFiles()).examineFlags(words, process.env);
}

async function examine(session: Session, flags: MemberFlags | undefined): Promise<CheckResult> {
  if (!session.isGiven('data-dir'))
    return examineCluster(session, {
      quotaBytes: flags?.config && Number(flags.config.quotaBackendBytes),
      etcdVersion: etcdVersionOf(session),
    });
  const { examineMember } = await loadEtcdFiles();
  const config = flags?.config;
  return examineMember({
    dataDir: session.text('data-dir'),
    walDir: session.text('wal-dir') || (config?.walDir ?? ''),
    quotaBytes: config && Number(config.quotaBackendBytes),
  });
}

/** Sanitizes a line for the terminal, because names, URLs and paths come from the members. */
const clean = (line: string) => visibleText(withoutCredentials(line));

function reportOf(cluster: Cluster | undefined, findings: readonly Finding[]): Report {
  const has = (expected: Finding['level']) => findings.some(({ level }) => level === expected);
  return {
    verdict: has('obstacle') ? 'blocked' : has('unchecked') ? 'incomplete' : 'ready',
    cluster,
    findings: findings.map(({ level, text, remedy }) => ({ level, text: clean(text), remedy: remedy.map(clean) })),
    steps: (cluster === undefined ? [] : stepsFor(cluster)).map(([text, ...rest]) => [clean(text), ...rest.map(clean)]),
  };
}

/** Adds connection flags to the suggested commands. A stopped member has no endpoints, so it gets a placeholder. */
function withConnectionFlags(session: Session, report: Report): Report {
  const addFlags = session.isGiven('data-dir')
    ? (command: string) => command.replace('quoratectl', '$& --endpoints=URL')
    : connectionFlagsOf(session);
  const line = (text: string) => addFlagsToAdvice(text, addFlags);
  return {
    ...report,
    findings: report.findings.map((finding) => ({ ...finding, remedy: finding.remedy.map(line) })),
    steps: report.steps.map(([text, ...commands]) => [text, ...commands.map(line)]),
  };
}

function jsonOf({ verdict, cluster, findings, steps }: Report): string {
  return JSON.stringify({
    verdict,
    clusterVersion: cluster?.version,
    members: cluster?.members.map((member) => ({ ...member, id: idToHex(member.id), name: clean(member.name) })),
    findings,
    steps: steps.map(([text, ...commands]) => ({ text, commands })),
  });
}

const headings = [
  ['obstacle', 'Blocking the migration:', 'red'],
  ['unchecked', 'Could not be checked:', 'yellow'],
  ['note', 'Notes:', 'yellow'],
] as const;

function textOf({ verdict, cluster, findings, steps }: Report): string {
  const item = (bullet: string, first: string, rest: readonly string[]) =>
    `  ${bullet} ${first}\n${rest.map((line) => `        ${line}\n`).join('')}`;
  const parts = cluster === undefined ? [] : [`${clean(summaryOf(cluster))}\n`];
  if (verdict === 'ready') parts.push(`${colored('green', 'Ready to migrate.')}\n`);
  for (const [level, heading, color] of headings) {
    const items = findings.filter((each) => each.level === level).map(({ text, remedy }) => item('-', text, remedy));
    if (items.length > 0) parts.push(`${colored(color, heading)}\n${items.join('')}`);
  }
  const items = steps.map(([text, ...commands], i) => item(`${i + 1}.`, text, commands));
  if (items.length > 0)
    parts.push(`${verdict === 'ready' ? 'Steps:' : 'Steps, after resolving the above:'}\n${items.join('')}`);
  return parts.join('\n');
}

function summaryOf({ members, version, stopped }: Cluster): string {
  const count = members.length === 1 ? '1 member' : `${members.length} members`;
  const cluster = `${count}, cluster version ${version === undefined ? 'not decided' : shortVersion(version)}.`;
  if (stopped !== undefined) return `${stopped.dataDir} holds etcd member ${stopped.name}: ${cluster}`;
  const moved = members.filter(({ isMoved }) => isMoved).map(({ name }) => name);
  return moved.length === 0 ? cluster : `${cluster} Quorate runs on ${moved.join(', ')}.`;
}
