/** One member's status as JSON. Members exchange it, so that any of them can show the whole cluster. */

import { idToHex, noMember } from '../../base/ids.js';
import { productVersion } from '../../base/version.js';
import { keptVersion } from '../../cluster/version.js';
import { repairIn } from '../../diagnosis/repair.js';
import type { ViewSources } from './cluster-view.js';
import { minutesKept, type Recorder, secondsKept } from './recorder.js';
import type { SampleSeries } from './samples.js';
import type { ViewedMember } from './viewed-member.js';
import { type Follower, longPeriods, type Row, type Series, type View } from './views.js';

/** How many samples a request asks for: `?seconds=3&minutes=0`. All of them by default. */
export interface SampleCounts {
  readonly seconds: number;
  readonly minutes: number;
  /** One of `longPeriods`, or 0. */
  readonly period: number;
}

export function sampleCountsOf(query: string): SampleCounts {
  const asked = new URLSearchParams(query);
  const count = (name: string, all: number) => {
    const text = asked.get(name) ?? '';
    return /^\d{1,6}$/.test(text) ? Math.min(Number(text), all) : all;
  };
  const period = longPeriods.find((each) => String(each) === asked.get('period')) ?? 0;
  return { seconds: count('seconds', secondsKept), minutes: count('minutes', minutesKept), period };
}

export function memberView(parts: ViewedMember, { recorder, vitalsReader }: ViewSources, wanted: SampleCounts): View {
  const { member, hub, members, options } = parts;
  const state = parts.summary.figures;
  const { quotaBytes } = options;
  const kept = keptVersion(members.version, members.downgrade);
  const long = recorder.longer.find(({ periodSeconds }) => periodSeconds === wanted.period);
  const { vitals, cpuCores } = vitalsReader.read(member.nowMs());
  return {
    program: `quorate ${productVersion}`,
    leader: member.leader === noMember ? null : idToHex(member.leader),
    term: member.term,
    committed: member.committed,
    applied: member.applied,
    revision: state.revision,
    keys: state.keys,
    leases: state.leases - state.internalLeases,
    watchers: hub.watchers,
    sizeBytes: state.sizeBytes,
    inUseBytes: state.sizeInUseBytes,
    quotaBytes: Number.isFinite(quotaBytes) ? quotaBytes : null,
    ...(kept !== undefined && { keptVersion: kept }),
    ...(members.downgrade.enabled && { downgradeTo: members.downgrade.targetVersion }),
    repair: repairIn({ repair: parts.repair.status }),
    vitals,
    cpuCores: rounded(cpuCores ?? Number.NaN),
    followers: followersOf(parts, recorder),
    seconds: seriesJson(recorder.seconds.newest(wanted.seconds)),
    minutes: seriesJson(recorder.minutes.newest(wanted.minutes)),
    ...(long !== undefined && { long: seriesJson(long.samples.newest(secondsKept)) }),
  };
}

function followersOf({ member, node }: ViewedMember, { answers }: Recorder): readonly Follower[] {
  if (!member.isLeader) return [];
  const { progress } = node.status();
  return progress
    .filter(({ id }) => id !== member.memberId)
    .map(({ id, match, state, recentActive }) => ({
      id: idToHex(id),
      match: match === 0 ? null : match,
      state,
      isActive: recentActive,
      answerP50: rounded(answers.get(id)?.p50Ms ?? Number.NaN),
      answerP99: rounded(answers.get(id)?.p99Ms ?? Number.NaN),
    }));
}

function seriesJson<Name extends string>({ last, columns }: SampleSeries<Name>): Series<Name> {
  const rows = {} as Record<Name, Row>;
  for (const name in columns) rows[name] = columns[name].map(rounded);
  return { last, ...rows };
}

/** Rounds to a microsecond. A missing metric becomes null, because JSON has no `NaN`. */
const rounded = (value: number) => (Number.isNaN(value) ? null : Math.round(value * 1000) / 1000);
