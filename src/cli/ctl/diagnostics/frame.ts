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
import { threadUseOf } from '../../../diagnosis/vitals.js';
import { type Color, colored } from '../color.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';
import { diagnose, stateOf } from './diagnosis.js';
import { changesPerSecond, coresOf, maxRevision, observedIn, type Sample, statusFigures, termOf } from './figures.js';
import { backupLine, type Finding } from './finding-text.js';
import type { MemberInfo } from './member-info.js';
import { usageLines } from './usage-text.js';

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
  const observed = observedIn(samples);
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

const barsMax = 16;
const heights = '▁▂▃▄▅▆▇█';

function sparkline(values: readonly number[]): string {
  const max = Math.max(1, ...values);
  return values.map((value) => heights[Math.ceil((value / max) * (heights.length - 1))]).join('');
}

function memberLine(member: MemberInfo, now: Sample, before: Sample | undefined): Line {
  const { id, name, status, fault } = member;
  if (status === undefined) {
    if (member.repair !== undefined) return { text: row([name, 'repairs']), color: 'yellow' };
    if (member.isLoginSlow) return { text: `${alignLeft(name, nameWidth)} ${fault}`, color: 'yellow' };
    const downMs = now.atMs - (now.lastResponseMs.get(id) ?? now.atMs);
    return {
      text: `${alignLeft(name, nameWidth)} no answer for ${Math.round(downMs / 1000)} s${fault === '' ? '' : `: ${fault}`}`,
      color: 'red',
    };
  }
  const figures = statusFigures(member, status, now, before);
  const { syncMs, quotaBytes } = figures;
  const text = row([
    name,
    figures.role,
    count(figures.entriesBehind),
    count(figures.entriesPerSecond),
    milliseconds(figures.responseMs),
    syncMs === undefined ? '–' : milliseconds(syncMs),
    printBytes(figures.dataBytes),
    quotaBytes > 0 ? `${Math.floor((figures.quotaUsedBytes / quotaBytes) * 100)}%` : '–',
    figures.version,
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
  const rows = now.members.flatMap((member) => {
    const { name, vitals } = member;
    if (vitals?.cpuSeconds === undefined) return [];
    const cores = coresOf(member, now, before);
    const cpu = cores === undefined ? '–' : `${Math.round(cores * 100)}%`;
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
