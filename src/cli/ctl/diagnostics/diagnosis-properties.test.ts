// Proves: what doctor says follows from the figures, for each number of members that respond and each cause of NOSPACE.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Figures,
  quorumScenarios,
  responds,
  revision,
  type Scenario,
  spaceScenarios,
} from '../../../diagnosis/fixtures/scenarios.js';
import { checkClaims, checkSpaceClaims, countsOf, explained } from '../fixtures/claims.js';
import { downMember, member } from '../fixtures/members.js';
import { diagnose } from './diagnosis.js';
import type { MemberInfo } from './member-info.js';

function infoOf(figures: Figures, errors: string[]): MemberInfo {
  const { n, role, state, leader = 0, sizeBytes, inUseBytes, quotaBytes, vitals } = figures;
  const isLearner = role !== 'voter';
  if (!responds(figures)) return { ...downMember(n), isLearner, isStarted: state !== 'unstarted' };
  const header = { clusterId: 9n, memberId: BigInt(n), revision, raftTerm: 3 };
  const sizes = { dbSize: sizeBytes, dbSizeInUse: inUseBytes, dbSizeQuota: quotaBytes };
  const repair = state === 'repairing' ? ({ phase: 'catching-up', detail: '', receivedBytes: 1 } as const) : undefined;
  return { ...member(n, { header, leader: BigInt(leader), errors, ...sizes }), isLearner, vitals, repair };
}

function reportOf({ members, alarms }: Scenario) {
  const errors = alarms.map(({ n, alarm }) => `memberID:${n} alarm:${alarm}`);
  const findings = diagnose({ members: members.map((each) => infoOf(each, errors)) });
  return findings.map(({ level, text, remedy }) => ({ level, text, steps: remedy }));
}

test('claims about the quorum follow from the voters that respond', () => {
  for (const scenario of quorumScenarios()) {
    const report = reportOf(scenario);
    explained({ report, scenario }, () => {
      checkClaims(scenario, report);
      const { spare, acceptsWrites } = countsOf(scenario);
      const says = (words: string) => report.some(({ text }) => text.includes(words));
      equal(says('No quorum'), spare < 0);
      if (!acceptsWrites)
        equal(
          report.some(({ level }) => level === 'broken'),
          true,
        );
    });
  }
});

test('advice about space follows from what is full', () => {
  for (const scenario of spaceScenarios()) {
    const report = reportOf(scenario);
    explained({ report, scenario }, () => {
      checkClaims(scenario, report);
      checkSpaceClaims(scenario, report);
    });
  }
});
