// Proves: the verdict and its notes follow from the figures, on the page of every member that responds.
import { deepEqual, doesNotMatch, equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { checkClaims, checkSpaceClaims, countsOf, explained } from '../../src/cli/ctl/fixtures/claims';
import {
  type Figures,
  quorumScenarios,
  responds,
  revision,
  type Scenario,
  spaceScenarios,
} from '../../src/diagnosis/fixtures/scenarios';
import type { Member } from '../../src/http/ui-api/views';
import { assess, type Reported, silent, up } from './fixtures/members';
import type { Assessment } from './verdict';

const isConnected = ({ state }: Figures) => state !== 'down' && state !== 'unstarted';

function memberOf(figures: Figures, all: readonly Figures[], more: Reported): Member {
  const { n, role, state, leader, sizeBytes, inUseBytes, quotaBytes } = figures;
  const isLearner = role !== 'voter';
  if (!responds(figures))
    return { ...silent(n), isLearner, isConnected: isConnected(figures), ...(state === 'unstarted' && { name: '' }) };
  const progress = { match: 10_000, state: 'replicate', answerP50: 1, answerP99: 1 } as const;
  const followers = all
    .filter((each) => leader === n && each !== figures)
    .map((each) => ({ id: `${each.n}`, isActive: isConnected(each), ...progress }));
  const repair = state === 'repairing' ? ({ phase: 'catching-up', detail: '', receivedBytes: 1 } as const) : undefined;
  const view = {
    leader: leader === undefined ? null : `${leader}`,
    followers,
    revision,
    repair,
    sizeBytes,
    inUseBytes,
  };
  const vitals = { ...figures.vitals, ...more.vitals };
  return { ...up(n, { ...view, quotaBytes: quotaBytes || null, ...more, vitals }), isLearner };
}

/** Checks the page of one member of each kind. `trouble` is added to the figures of the page's own member. */
function forPages(scenario: Scenario, check: (found: Assessment, own: Figures) => void, trouble: Reported = {}): void {
  const alarms = scenario.alarms.map(({ n, alarm }) => ({ member: n.toString(16), alarm }));
  const kindOf = ({ n, role, state, leader }: Figures) => [role, state, leader === n, leader].join();
  for (const own of new Map(scenario.members.filter(responds).map((each) => [kindOf(each), each])).values()) {
    const members = scenario.members.map((each) => memberOf(each, scenario.members, each === own ? trouble : {}));
    const found = assess(members, { alarms, seenFrom: `${own.n}` });
    explained({ report: reportOf(found), own: own.n, scenario }, () => check(found, own));
  }
}

const reportOf = ({ title, text, remedy, notes }: Assessment) =>
  [{ title, text, steps: remedy?.steps ?? [] }, ...notes].map(({ title, text, steps }) => ({
    text: `${title} ${text}`,
    steps: steps.map(({ text, command = '' }) => `${text} ${command}`),
  }));

test('claims about the quorum follow from the voters that respond', () => {
  for (const scenario of quorumScenarios())
    forPages(scenario, (found, own) => {
      const { severity, text, keyMetric, remedy } = found;
      const { up, all, spare, acceptsWrites } = countsOf(scenario);
      checkClaims(scenario, reportOf(found));
      if (/^(Members|Voters) up/.test(keyMetric[0])) deepEqual(keyMetric.slice(1), [`${up}`, '', `of ${all}`]);
      if (!acceptsWrites || !scenario.members.every(responds)) notEqual(severity, 'ok');
      const isCertain = scenario.members.every(({ state }) => state !== 'busy');
      if (scenario.alarms.length > 0 || (spare < 0 && isCertain)) equal(severity, 'bad');
      if (text.includes('they continue without it')) ok(all > 2 || own.role !== 'voter', 'the others are a quorum');
      doesNotMatch(remedy?.title ?? '', /^Start $/);
    });
});

const slow: Reported = { rows: { syncP50: [300, 300], syncP99: [400, 400] } };

test('a slow disk delays writes if the quorum needs its member', () => {
  for (const scenario of quorumScenarios())
    if (countsOf(scenario).acceptsWrites && scenario.members.every(({ leader }) => leader === 1))
      forPages(
        scenario,
        (found, { role, state }) => {
          const said = JSON.stringify(reportOf(found));
          const votes = role === 'voter' && state === 'up';
          equal(said.includes('Every write has to wait'), votes && countsOf(scenario).spare === 0);
          if (role !== 'voter') doesNotMatch(said, /may have to wait/);
        },
        slow,
      );
});

test('a cluster in which something is broken is not called healthy', () => {
  const conflict = { phase: 'waiting', detail: '', receivedBytes: 0, conflict: { revision: 5 } } as const;
  const troubles: readonly Reported[] = [
    { vitals: { diskWaitSeconds: 9 } },
    { vitals: { rejectedCertificates: { 3: 'peer' } } },
    { vitals: { rejectedProofs: { peer: ['3'], own: [] } } },
    { repair: conflict },
  ];
  const check = ({ severity, findings }: Assessment) =>
    ok(severity !== 'ok' || findings.every(({ level }) => level !== 'broken'));
  for (const scenario of quorumScenarios())
    if (countsOf(scenario).all === 3 && countsOf(scenario).acceptsWrites)
      for (const trouble of troubles) forPages(scenario, check, trouble);
  const alarms = [{ member: '2', alarm: 'CORRUPT' }];
  equal(assess([up(1), up(2, { repair: conflict }), up(3), up(4), silent(5)], { alarms }).severity, 'bad');
});

test('advice about space follows from what is full', () => {
  for (const scenario of spaceScenarios())
    forPages(scenario, (found) => {
      checkClaims(scenario, reportOf(found));
      checkSpaceClaims(scenario, reportOf(found));
      if (!['history', 'fewRevisions'].includes(scenario.cause))
        doesNotMatch(JSON.stringify(found.remedy ?? ''), /from old revisions|auto-compaction/);
    });
});
