/** `/quorate/cluster`: the status that each member reports, collected by this member. */

import type { LocalLogins } from '../../auth/local-logins.js';
import { idToHex } from '../../base/ids.js';
import { jsonText } from '../../base/json.js';
import type { TaskQueue } from '../../base/task-queue.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { Renewers } from '../../lease/renewers.js';
import type { HashCheck } from '../../member/hashes/hash-check.js';
import type { Quotas } from '../../quotas/quotas.js';
import type { Meter } from '../../rpc/clients/meter.js';
import { askAll, membersJson } from './all-members.js';
import { memberView, type SampleCounts, sampleCountsOf } from './member-view.js';
import type { Recorder } from './recorder.js';
import { RepairWatch } from './repair-watch.js';
import type { SlowRequests } from './slow-requests.js';
import type { ViewedMember } from './viewed-member.js';
import type { Cluster, Setting } from './views.js';
import type { VitalsReader } from './vitals-reader.js';

export const memberPath = '/quorate/member';

export interface ViewSources {
  readonly recorder: Recorder;
  readonly comparison: Pick<HashCheck, 'refresh' | 'result'>;
  readonly slowRequests: SlowRequests;
  readonly renewers: Renewers;
  readonly meter: Meter;
  readonly quotas?: Quotas | undefined;
  readonly vitalsReader: VitalsReader;
  readonly localLogins: LocalLogins;
  /** This member's configuration. */
  readonly settings: readonly Setting[];
  /** Runs searches. */
  readonly taskQueue: TaskQueue;
}

/** Identical requests within this time share one response, because querying all members takes milliseconds. */
const sharedMs = 400;

export class ClusterViews {
  readonly #parts: ViewedMember;
  readonly #instruments: ViewSources;
  readonly #repairs: RepairWatch;
  #last: { readonly query: string; readonly json: string; readonly askedMs: number } | undefined;

  constructor(parts: ViewedMember, instruments: ViewSources) {
    this.#parts = parts;
    this.#instruments = instruments;
    this.#repairs = new RepairWatch(parts);
  }

  /** Calls `done` with the JSON text. */
  get(query: string, done: (json: string) => void): void {
    const askedMs = this.#parts.member.nowMs();
    if (this.#last?.query === query && askedMs - this.#last.askedMs < sharedMs) return done(this.#last.json);
    clusterView(this.#parts, { ...this.#instruments, repairs: this.#repairs }, sampleCountsOf(query), (json) => {
      this.#last = { query, json, askedMs };
      done(json);
    });
  }
}

function clusterView(
  parts: ViewedMember,
  instruments: ViewSources & { readonly repairs: RepairWatch },
  wanted: SampleCounts,
  done: (json: string) => void,
): void {
  const { member, alarms, guard } = parts;
  const { comparison, repairs } = instruments;
  comparison.refresh();
  const path = `${memberPath}?seconds=${wanted.seconds}&minutes=${wanted.minutes}&period=${wanted.period}`;
  askAll(parts, { path }, jsonText(memberView(parts, instruments, wanted)), (answers) => {
    const about: Omit<Cluster, 'members' | 'access'> = {
      clusterId: idToHex(member.clusterId),
      seenFrom: idToHex(member.memberId),
      hasUsers: !guard.isOpen,
      compared: comparison.result ?? null,
      alarms: alarms.list(AlarmType.NONE).map(({ memberId, alarm }) => ({
        member: idToHex(memberId),
        alarm: AlarmType[alarm] ?? String(alarm),
      })),
    };
    done(`${jsonText(about).slice(0, -1)},"members":${membersJson(repairs.added(answers), 'view')}}`);
  });
}
