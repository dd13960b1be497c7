// Proves: each refusal has the reason that caused it, in the counter and in the debug log, and the manual lists them all.
import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { requestField } from '../../apply/request-field.js';
import { type Fields, silentLogger } from '../../base/logger.js';
import { ServerCounters } from '../../base/metrics/counters.js';
import { Usage } from '../../base/metrics/usage.js';
import { SoloMember } from '../../server/fixtures/solo-member.js';
import { Admission, AdmissionDecisions, admitProposal, reasons, type WriteKind } from './admission.js';
import { WritesInFlight } from './writes-in-flight.js';

function admissionWith(shortage: 'memory' | 'quota' | 'disk') {
  const { store } = new SoloMember();
  Object.assign(store.values, { space: { admits: () => shortage !== 'disk' } });
  const counters = new ServerCounters();
  const lines: unknown[] = [];
  const debug = (message: string, fields?: Fields) => lines.push([message, fields]);
  const log = Object.assign(Object.create(silentLogger), { debugEnabled: true, debug });
  const resources = { checkGrowthBlocked: () => shortage === 'memory', onOutOfSpace() {} };
  const assembled = { store, kv: { hasSpace: () => shortage !== 'quota' }, alarms: { noSpace: false }, resources };
  return { admission: new Admission(assembled, new AdmissionDecisions(counters, log)), counters, lines };
}

test('each shortage refuses only the kinds of writes that it concerns', () => {
  const kinds: WriteKind[] = ['new', 'update', 'auth', 'invalid'];
  const decisions = (shortage: 'memory' | 'quota' | 'disk') =>
    kinds.map((kind) => admissionWith(shortage).admission.admit(kind, 300) ?? 'accept');
  deepEqual(decisions('memory'), ['lowResources', 'accept', 'lowResources', 'accept']);
  deepEqual(decisions('quota'), ['quota', 'quota', 'accept', 'quota']);
  deepEqual(decisions('disk'), ['disk', 'disk', 'accept', 'accept']);
});

test('a refusal is counted and logged with its client, and a write that adds nothing passes', () => {
  const { admission, counters, lines } = admissionWith('quota');
  equal(admission.admit('new', 0), undefined);
  admission.admit('new', 300, new Usage('user:ann'));
  deepEqual([...counters.admissionDecisions], [['quota', 1]]);
  deepEqual(lines, [['refused a request', { reason: 'quota', client: 'user:ann' }]]);
});

test('a lag in applying and a backlog of writes are different reasons', () => {
  const writes = new WritesInFlight({ bytesMax: 1 << 20, requestTimeoutMs: 7000, tickMs: 100 });
  equal(admitProposal(writes, requestField.put, 5001), 'applyLag');
  writes.ordinary.add(1 << 20);
  equal(admitProposal(writes, requestField.put, 0), 'writesInFlight');
});

test('the manual lists the reasons in their order', () => {
  const page = readFileSync(new URL('../../../docs/how-to/monitoring.md', import.meta.url), 'utf8');
  const section = page.slice(page.indexOf('## Why a request waited'));
  const listed = [...section.matchAll(/^\| `(\w+)` +\| (?:[a-z, ]+|`[a-z ]+`) +\|/gm)].map(([, reason]) => reason);
  deepEqual(listed, Object.keys(reasons));
});
