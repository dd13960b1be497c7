/** Rules about the limits of a member's process. */
import { type Finding, risky } from './finding.js';
import type { MemberState } from './state.js';
import { thresholds } from './thresholds.js';

export function resourceFindings({ name, vitals = {} }: MemberState): Finding[] {
  const { residentBytes = 0, memoryLimitBytes = 0, heapUsedBytes = 0, heapLimitBytes = 0 } = vitals;
  const { openFds = 0, maxFds = 0 } = vitals;
  const findings: Finding[] = [];
  if (reaches(residentBytes, memoryLimitBytes, thresholds.memoryShare))
    findings.push(risky('memoryHigh', { name, usedBytes: residentBytes, limitBytes: memoryLimitBytes }));
  if (reaches(heapUsedBytes, heapLimitBytes, thresholds.heapShare))
    findings.push(risky('heapHigh', { name, usedBytes: heapUsedBytes, limitBytes: heapLimitBytes }));
  if (reaches(openFds, maxFds, thresholds.descriptorShare))
    findings.push(risky('descriptorsHigh', { name, n: openFds, limit: maxFds }));
  return findings;
}

/** A limit of 0 is none. */
const reaches = (used: number, limit: number, share: number): boolean => limit > 0 && used >= share * limit;
