/**
 * What `quoratectl top` shows, within 80 columns: a summary, a line for each member, and below them what is wrong.
 *
 *     3 of 3 members up   term 3   revision 5120   ▁▁▂▇▅  120 changes/s
 *
 *     MEMBER        ROLE      BEHIND ENTRIES/S   ANSWER     DISK    DATA  FULL VERSION
 *     a             leader         0       120   0.8 ms   0.3 ms  900 kB    1%   3.7.1
 */

import { workClasses } from '../../../base/tasks/thread-time.js';
import { printBytes } from '../../../base/text/go-text.js';
import { shortNames } from '../../../base/text/short-names.js';
import { alignLeft, alignRight, ellipsize, fitPrefix, widthOf } from '../../../base/text/text-width.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { backupAgesOf } from '../../../diagnosis/backups.js';
import type { ClusterUsage } from '../../../diagnosis/usage.js';
import { isReplica, quotaUsedBytesOf, threadUseOf } from '../../../diagnosis/vitals.js';
import { type Color, colored } from '../color.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';
import { syncMsOf } from './counter-sample.js';
import { compareRevisions } from './data-comparison.js';
import { diagnose, entriesBehind, memberIn, type Observation, quotaOf, stateOf } from './diagnosis.js';
import { backupLine, type Finding } from './finding-text.js';
import type { MemberInfo } from './member-info.js';
import { usageLines } from './usage-text.js';

export interface Sample extends Observation {
  /** When each unresponsive member last responded. */
  readonly lastResponseMs: ReadonlyMap<bigint, number>;
  /** The usage statistics, or the reason why they are unavailable. */
  readonly usage?: ClusterUsage | string | undefined;
  readonly ownCertificates?: Readonly<Record<string, number>> | undefined;
}

export interface Line {
  readonly text: string;
  readonly color?: Color;
}

const nameWidth = 13;
type Columns = readonly { readonly head: string; readonly width: number }[];
const statusColumns: Columns = [
  { head: 'MEMBER', width: -nameWidth },
  { head: 'ROLE', width: -8 },
  { head: 'BEHIND', width: 7 },
  { head: 'ENTRIES/S', width: 9 },
  { head: 'ANSWER', width: 8 },
  { head: 'DISK', width: 8 },
  { head: 'DATA', width: 7 },
  { head: 'FULL', width: 5 },
  { head: 'VERSION', width: 7 },
];
const resourceColumns: Columns = [
  { head: 'MEMBER', width: -nameWidth },
  { head: 'CPU', width: 6 },
  { head: 'MEMORY', width: 9 },
  { head: 'LIMIT', width: 9 },
  { head: 'FREE DISK', width: 10 },
];
const threadColumns: Columns = [
  { head: 'MEMBER', width: -nameWidth },
  ...['thread', ...workClasses].map((name) => ({ head: name.toUpperCase(), width: Math.max(6, name.length) })),
];

const headerLine = (columns: Columns): Line => ({
  text: row(
    columns.map(({ head }) => head),
    columns,
  ),
  color: 'bold',
});

const row = (cells: readonly string[], columns = statusColumns): string =>
  columns
    .map(({ width }, i) => {
      const cell = ellipsize(visibleText(cells[i] ?? ''), Math.abs(width));
      return width < 0 ? alignLeft(cell, -width) : alignRight(cell, width);
    })
    .join(' ')
    .trimEnd();

/** The minimum width, because a terminal of unknown size reports 0. */
const widthMin = 20;

/** Renders the last sample. Earlier samples are used to compute rates. */
export function renderFrame(samples: readonly Sample[], width = 80, addFlags?: AddConnectionFlags): readonly Line[] {
  const now = samples.at(-1) as Sample;
  const before = samples.at(-2);
  const { members } = now;
  const data = compareRevisions(before?.members ?? [], members);
  const observed = { members, data, earlier: samples.slice(0, -1), ownCertificates: now.ownCertificates ?? {} };
  const findings = diagnose(observed, addFlags);
  const backups = backupAgesOf(stateOf(observed));
  const names = shortNames(
    members.map(({ name }) => visibleText(name)),
    nameWidth,
  );
  const shown = { ...now, members: members.map((member, i) => ({ ...member, name: names[i] ?? '' })) };
  const lines: readonly Line[] = [
    { text: summary(samples) },
    { text: '' },
    headerLine(statusColumns),
    ...shown.members.map((member) => memberLine(member, now, before)),
    { text: '' },
    ...(findings.length === 0 ? [{ text: 'All is well.', color: 'green' } as const] : findings.flatMap(findingLines)),
    ...(backups === undefined ? [] : [{ text: backupLine(backups) }]),
    // Print usage after the findings, because a small terminal cuts off the last lines.
    ...(now.usage === undefined ? [] : usageLines(now.usage)),
    ...resourceLines(shown, before),
    ...threadLines(shown),
    ...fullNames(members, names),
  ];
  return lines.flatMap((line) =>
    wrapLine(visibleText(line.text), Math.max(width, widthMin)).map((text) => ({ ...line, text })),
  );
}

function summary(samples: readonly Sample[]): string {
  const { members } = samples.at(-1) as Sample;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const up = voters.filter(({ status, isLoginSlow }) => status !== undefined || isLoginSlow).length;
  const rates = samples.slice(1).map((sample, i) => changesPerSecond(sample, samples[i] as Sample));
  const head = `${up} of ${voters.length} ${voters.length < members.length ? 'voters' : 'members'} up   term ${termOf(samples.at(-1) as Sample)}   revision ${maxRevision(members)}`;
  return `${head}   ${sparkline(rates.slice(-barsMax))} ${Math.round(rates.at(-1) ?? 0)} changes/s`;
}

const termOf = ({ members }: Sample): number => Math.max(0, ...members.map(({ status }) => status?.raftTerm ?? 0));

const barsMax = 16;
const heights = '▁▂▃▄▅▆▇█';

function sparkline(values: readonly number[]): string {
  const max = Math.max(1, ...values);
  return values.map((value) => heights[Math.ceil((value / max) * (heights.length - 1))]).join('');
}

const revisionOf = ({ status }: MemberInfo) => status?.header?.revision ?? 0;
const maxRevision = (members: readonly MemberInfo[]): number => Math.max(0, ...members.map(revisionOf));

/** The write rate between two samples. It is clamped at 0, because a sample without responses has revision 0. */
const changesPerSecond = (now: Sample, before: Sample): number =>
  maxRevision(before.members) === 0
    ? 0
    : Math.max(0, ((maxRevision(now.members) - maxRevision(before.members)) * 1000) / (now.atMs - before.atMs));

function memberLine(member: MemberInfo, now: Sample, before: Sample | undefined): Line {
  const { id, name, status, tookMs, fault } = member;
  if (status === undefined) {
    if (member.repair !== undefined) return { text: row([name, 'repairs']), color: 'yellow' };
    if (member.isLoginSlow) return { text: `${alignLeft(name, nameWidth)} ${fault}`, color: 'yellow' };
    const downMs = now.atMs - (now.lastResponseMs.get(id) ?? now.atMs);
    return {
      text: `${alignLeft(name, nameWidth)} no answer for ${Math.round(downMs / 1000)} s${fault === '' ? '' : `: ${fault}`}`,
      color: 'red',
    };
  }
  const earlier = memberIn(before, id)?.status;
  const seconds = (now.atMs - (before?.atMs ?? 0)) / 1000;
  const applied = earlier === undefined ? 0 : (status.raftAppliedIndex - earlier.raftAppliedIndex) / seconds;
  const syncMs = syncMsOf(member.counters, memberIn(before, id)?.counters);
  const quotaBytes = quotaOf(member);
  const usedBytes = quotaUsedBytesOf({ sizeBytes: status.dbSize, vitals: member.vitals });
  // Check the term, because a partitioned leader may not know that it was replaced.
  const isLeader = status.leader === id && status.raftTerm === termOf(now);
  const role = isReplica(member) ? 'replica' : status.isLearner ? 'learner' : 'follower';
  const text = row([
    name,
    isLeader ? 'leader' : role,
    count(entriesBehind(member, now.members)),
    count(applied),
    milliseconds(tookMs),
    syncMs === undefined ? '–' : milliseconds(syncMs),
    printBytes(status.dbSizeInUse),
    quotaBytes > 0 ? `${Math.floor((usedBytes / quotaBytes) * 100)}%` : '–',
    status.version,
  ]);
  return { text };
}

const milliseconds = (ms: number): string =>
  ms >= 10_000 ? `${Math.round(ms / 1000)} s` : `${ms < 100 ? ms.toFixed(1) : Math.round(ms)} ms`;

const count = (value: number): string => (value >= 1e7 ? `${Math.round(value / 1e6)} M` : String(Math.round(value)));

/** Spells out the names that were shortened. */
function fullNames(members: readonly MemberInfo[], names: readonly string[]): Line[] {
  const lines = members.flatMap(({ name }, i): Line[] =>
    names[i] === visibleText(name) ? [] : [{ text: `${alignLeft(names[i] ?? '', nameWidth)} ${name}`, color: 'dim' }],
  );
  return lines.length === 0 ? [] : [{ text: '' }, ...lines];
}

/** Formats each member's CPU, memory and disk usage. Empty if no member reports them. */
function resourceLines(now: Sample, before: Sample | undefined): Line[] {
  const size = (bytes = 0) => (bytes > 0 ? printBytes(bytes) : '–');
  const rows = now.members.flatMap(({ id, name, vitals }) => {
    if (vitals?.cpuSeconds === undefined) return [];
    const earlier = memberIn(before, id)?.vitals?.cpuSeconds ?? Infinity;
    const cores = ((vitals.cpuSeconds - earlier) * 1000) / (now.atMs - (before?.atMs ?? 0));
    const cpu = cores >= 0 ? `${Math.round(cores * 100)}%` : '–';
    const freeDisk = vitals.diskSizeBytes ? printBytes(vitals.diskAvailableBytes ?? 0) : '–';
    return {
      text: row([name, cpu, size(vitals.residentBytes), size(vitals.memoryLimitBytes), freeDisk], resourceColumns),
    };
  });
  return rows.length === 0 ? [] : [{ text: '' }, headerLine(resourceColumns), ...rows];
}

/** Formats each member's thread utilization, in total and by work class. Empty if no member reports it. */
function threadLines({ members }: Sample): Line[] {
  const rows = members.flatMap(({ name, vitals }) => {
    const use = threadUseOf(vitals);
    if (use === undefined) return [];
    const shares = workClasses.map((each) => use.classes.find((used) => used.name === each)?.share ?? 0);
    return {
      text: row([name, ...[use.share, ...shares].map((share) => `${Math.round(100 * share)}%`)], threadColumns),
    };
  });
  return rows.length === 0 ? [] : [{ text: '' }, headerLine(threadColumns), ...rows];
}

const findingLines = ({ level, text, remedy }: Finding): Line[] => [
  { text, color: level === 'broken' ? 'red' : 'yellow' },
  ...remedy.map((line) => ({ text: `    ${line}` })),
];

/** Word-wraps a line, keeping its indentation. A command continues after a backslash, so that it can be pasted. */
function wrapLine(text: string, width: number, isCommand = false): readonly string[] {
  if (widthOf(text) <= width) return [text];
  const start = isCommand ? 0 : text.search(/env -u |quoratectl (?:--|.* --endpoints=)/);
  const fitting = fitPrefix([...text.slice(0, 2 * width)], start < 0 ? width : width - 2).join('').length;
  const indent = /^ */.exec(text)?.[0] ?? '';
  const space = text.lastIndexOf(' ', fitting);
  const at = space > indent.length ? space : fitting;
  const [head, rest] = [text.slice(0, at), text.slice(at).trimStart()];
  if (start < 0 || at <= start) return [head, ...wrapLine(indent + rest, width)];
  if (at === space) return [`${head} \\`, ...wrapLine(indent + rest, width, true)];
  return [`${head}\\`, ...wrapLine(rest, width, true)];
}

export const colorize = (lines: readonly Line[]): readonly string[] =>
  lines.map(({ text, color }) => (color === undefined ? text : colored(color, text)));
