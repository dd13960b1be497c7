/** One member's status as JSON. Members exchange it, so that any of them can show the whole cluster. */

import { idToHex, noMember } from '../../base/ids.js';
import { productVersion } from '../../base/version.js';
import { unfinalizedVersion } from '../../cluster/version.js';
import { parseRepair } from '../../diagnosis/repair.js';
import type { ViewSources } from './cluster-view.js';
import { minutesMax, type Recorder, secondsMax } from './recorder.js';
import type { SampleSeries } from './samples.js';
import type { ViewDeps } from './view-deps.js';
import { type Follower, longPeriods, type Row, type Series, type View } from './views.js';

/** How many samples a request asks for: `?seconds=3&minutes=0`. All of them by default. */
export interface SampleCounts {
  readonly seconds: number;
  readonly minutes: number;
  /** Selects a downsampled series by its seconds per row (one of `longPeriods`). 0 selects none. */
  readonly period: number;
}

export function sampleCountsOf(query: string): SampleCounts {
  const params = new URLSearchParams(query);
  const count = (name: string, all: number) => {
    const text = params.get(name) ?? '';
    return /^\d{1,6}$/.test(text) ? Math.min(Number(text), all) : all;
  };
  const period = longPeriods.find((each) => String(each) === params.get('period')) ?? 0;
  return { seconds: count('seconds', secondsMax), minutes: count('minutes', minutesMax), period };
}

export function memberView(deps: ViewDeps, { recorder, vitalsReader }: ViewSources, counts: SampleCounts): View {
  const { member, hub, members, options } = deps;
  const state = deps.summary.stats;
  const { quotaBytes } = options;
  const kept = unfinalizedVersion(members.version, members.downgrade);
  const long = recorder.downsamplers.find(({ periodSeconds }) => periodSeconds === counts.period);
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
    repair: parseRepair({ repair: deps.repair.status }),
    vitals,
    cpuCores: rounded(cpuCores ?? Number.NaN),
    followers: followersOf(deps, recorder),
    seconds: seriesJson(recorder.seconds.newest(counts.seconds)),
    minutes: seriesJson(recorder.minutes.newest(counts.minutes)),
    ...(long !== undefined && { long: seriesJson(long.samples.newest(secondsMax)) }),
  };
}

function followersOf({ member, node, peers }: ViewDeps, { ackTimes }: Recorder): readonly Follower[] {
  if (!member.isLeader) return [];
  const { progress } = node.status();
  return progress
    .filter(({ id }) => id !== member.memberId)
    .map(({ id, match, state }) => ({
      id: idToHex(id),
      match: match === 0 ? null : match,
      state,
      // Not Raft's `recentActive`, which every quorum check resets.
      isActive: peers.activeSinceMs(id) !== undefined,
      answerP50: rounded(ackTimes.get(id)?.p50Ms ?? Number.NaN),
      answerP99: rounded(ackTimes.get(id)?.p99Ms ?? Number.NaN),
    }));
}

function seriesJson<Name extends string>({ last, columns }: SampleSeries<Name>): Series<Name> {
  const rows = {} as Record<Name, Row>;
  for (const name in columns) rows[name] = columns[name].map(rounded);
  return { last, ...rows };
}

/** Rounds to a microsecond. A missing metric becomes null, because JSON has no `NaN`. */
const rounded = (value: number) => (Number.isNaN(value) ? null : Math.round(value * 1000) / 1000);
