/**
 * What `quoratectl top` shows, within 80 columns: a summary, a line for each member, and below them what is wrong.
 *
 *     3 of 3 members up   term 3   revision 5120   ▁▁▂▇▅  120 changes/s
 *
 *     MEMBER        ROLE      BEHIND ENTRIES/S   ANSWER     DISK    DATA  FULL VERSION
 *     a             leader         0       120   0.8 ms   0.3 ms  900 kB    1%   3.7.1
 */

import { printBytes } from '../../../base/go-text.js';
import { visibleText } from '../../../base/visible-text.js';
import { type Color, colored } from '../color.js';
import { compareRevisions } from './data-comparison.js';
import { diagnose, type Finding } from './diagnosis.js';
import type { Disk } from './disk.js';
import type { MemberFacts } from './member-facts.js';

/** The members at one moment. */
export interface Moment {
  readonly atMs: number;
  readonly members: readonly MemberFacts[];
  /** By the id of the member, for those that tell. */
  readonly disks: ReadonlyMap<bigint, Disk>;
  /** When each member that does not answer was last heard. */
  readonly silentSinceMs: ReadonlyMap<bigint, number>;
}

export interface Line {
  readonly text: string;
  readonly color?: Color;
}

const nameWidth = 13;
const columns = [
  { head: 'MEMBER', width: -nameWidth },
  { head: 'ROLE', width: -8 },
  { head: 'BEHIND', width: 7 },
  { head: 'ENTRIES/S', width: 9 },
  { head: 'ANSWER', width: 8 },
  { head: 'DISK', width: 8 },
  { head: 'DATA', width: 7 },
  { head: 'FULL', width: 5 },
  { head: 'VERSION', width: 7 },
] as const;

const row = (cells: readonly string[]): string =>
  columns
    .map(({ width }, i) => {
      const cell = visibleText(cells[i] ?? '').slice(0, Math.abs(width));
      return width < 0 ? cell.padEnd(-width) : cell.padStart(width);
    })
    .join(' ')
    .trimEnd();

/** A write to the log waits for the disk. Slower ones delay heartbeats. */
const slowDiskMs = 100;

/** Terminals that do not know their size say 0. */
const widthMin = 20;

/** `moments` ends with the present. Rates need an earlier one. */
export function frameOf(moments: readonly Moment[], width = 80): readonly Line[] {
  const now = moments.at(-1) as Moment;
  const before = moments.at(-2);
  const { members } = now;
  const data = compareRevisions(before?.members ?? [], members);
  const findings = [...diagnose({ members, data }), ...diskFindings(now, before)];
  const lines: readonly Line[] = [
    { text: summary(moments) },
    { text: '' },
    { text: row(columns.map(({ head }) => head)), color: 'bold' },
    ...members.map((member) => memberLine(member, now, before)),
    { text: '' },
    ...(findings.length === 0 ? [{ text: 'All is well.', color: 'green' } as const] : findings.flatMap(findingLines)),
  ];
  return lines.flatMap((line) =>
    wrapped(visibleText(line.text), Math.max(width, widthMin)).map((text) => ({ ...line, text })),
  );
}

function summary(moments: readonly Moment[]): string {
  const { members } = moments.at(-1) as Moment;
  const up = members.filter(({ status }) => status !== undefined).length;
  const rates = moments.slice(1).map((moment, i) => changesPerSecond(moment, moments[i] as Moment));
  const head = `${up} of ${members.length} members up   term ${termOf(moments.at(-1) as Moment)}   revision ${newest(members)}`;
  return `${head}   ${bars(rates.slice(-barsMax))} ${Math.round(rates.at(-1) ?? 0)} changes/s`;
}

const termOf = ({ members }: Moment): number => Math.max(0, ...members.map(({ status }) => status?.raftTerm ?? 0));

const barsMax = 16;
const heights = '▁▂▃▄▅▆▇█';

function bars(values: readonly number[]): string {
  const most = Math.max(1, ...values);
  return values.map((value) => heights[Math.ceil((value / most) * (heights.length - 1))]).join('');
}

const revisionOf = ({ status }: MemberFacts) => status?.header?.revision ?? 0;
const newest = (members: readonly MemberFacts[]): number => Math.max(0, ...members.map(revisionOf));

/** Nobody may answer at one of the two moments, so a revision can seem to go back. */
const changesPerSecond = (now: Moment, before: Moment): number =>
  newest(before.members) === 0
    ? 0
    : Math.max(0, ((newest(now.members) - newest(before.members)) * 1000) / (now.atMs - before.atMs));

function memberLine(member: MemberFacts, now: Moment, before: Moment | undefined): Line {
  const { id, name, status, tookMs, fault } = member;
  if (status === undefined) {
    const silentMs = now.atMs - (now.silentSinceMs.get(id) ?? now.atMs);
    return {
      text: `${visibleText(name).slice(0, nameWidth).padEnd(nameWidth)} no answer for ${Math.round(silentMs / 1000)} s${fault === '' ? '' : `: ${fault}`}`,
      color: 'red',
    };
  }
  const last = Math.max(...now.members.map((each) => each.status?.raftIndex ?? 0));
  const earlier = before?.members.find((each) => each.id === id)?.status;
  const seconds = (now.atMs - (before?.atMs ?? 0)) / 1000;
  const applied = earlier === undefined ? 0 : (status.raftAppliedIndex - earlier.raftAppliedIndex) / seconds;
  const syncMs = syncMsOf(id, now, before);
  const { dbSizeInUse, dbSizeQuota } = status;
  // A leader that was cut off may not know of the next one.
  const isLeader = status.leader === id && status.raftTerm === termOf(now);
  const text = row([
    name,
    isLeader ? 'leader' : status.isLearner ? 'learner' : 'follower',
    String(Math.max(0, last - status.raftAppliedIndex)),
    String(Math.round(applied)),
    milliseconds(tookMs),
    syncMs === undefined ? '–' : milliseconds(syncMs),
    printBytes(dbSizeInUse),
    dbSizeQuota > 0 ? `${Math.floor((dbSizeInUse / dbSizeQuota) * 100)}%` : '–',
    status.version,
  ]);
  return { text };
}

const milliseconds = (ms: number): string => `${ms < 100 ? ms.toFixed(1) : Math.round(ms)} ms`;

/** How long the writes to the log took since the last look. Undefined if there was none. */
function syncMsOf(id: bigint, now: Moment, before: Moment | undefined): number | undefined {
  const [disk, earlier] = [now.disks.get(id), before?.disks.get(id)];
  if (disk === undefined || earlier === undefined || disk.syncs <= earlier.syncs) return undefined;
  return ((disk.syncSeconds - earlier.syncSeconds) * 1000) / (disk.syncs - earlier.syncs);
}

function diskFindings(now: Moment, before: Moment | undefined): Finding[] {
  const findings: Finding[] = [];
  const remedy = ['Find out what else uses it, or move the data to a faster one.'];
  const slow = now.members.filter(({ id }) => (syncMsOf(id, now, before) ?? 0) >= slowDiskMs);
  if (slow.length > 0) {
    const tookMs = Math.max(...slow.map(({ id }) => syncMsOf(id, now, before) ?? 0));
    const names = slow.map(({ name }) => name).join(', ');
    findings.push({
      level: 'risky',
      text: `Slow disk: a write to the log takes ${Math.round(tookMs)} ms at ${names}.`,
      remedy,
    });
  }
  for (const { id, name } of now.members) {
    const [disk, earlier] = [now.disks.get(id), before?.disks.get(id)];
    const isStuck = disk !== undefined && earlier !== undefined && disk.syncs === earlier.syncs;
    if (!isStuck || disk.waiting === 0 || earlier.waiting === 0) continue;
    findings.push({
      level: 'broken',
      text: `${disk.waiting} writes wait at ${name}, and its disk completes none.`,
      remedy,
    });
  }
  return findings;
}

const findingLines = ({ level, text, remedy }: Finding): Line[] => [
  { text, color: level === 'broken' ? 'red' : 'yellow' },
  ...remedy.map((line) => ({ text: `    ${line}` })),
];

/** Breaks a line between words. What follows is indented like it. */
function wrapped(text: string, width: number): readonly string[] {
  if (text.length <= width) return [text];
  const indent = /^ */.exec(text)?.[0] ?? '';
  const space = text.lastIndexOf(' ', width);
  const at = space > indent.length ? space : width;
  return [text.slice(0, at), ...wrapped(`${indent}${text.slice(at).trimStart()}`, width)];
}

/** As the terminal prints them. */
export const painted = (lines: readonly Line[]): readonly string[] =>
  lines.map(({ text, color }) => (color === undefined ? text : colored(color, text)));
