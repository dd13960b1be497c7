/**
 * The words for every kind of finding, shared by `quoratectl` and the dashboard, which also translates them to Chinese.
 * `template.ts` describes the format.
 */
import { backupAdvice } from './advice/backups.js';
import { dataAdvice } from './advice/data.js';
import { membershipAdvice } from './advice/membership.js';
import { memoryAdvice } from './advice/memory.js';
import { quotaAdvice } from './advice/quotas.js';
import { securityAdvice } from './advice/security.js';
import { spaceAdvice } from './advice/space.js';
import { speedAdvice } from './advice/speed.js';
import { versionAdvice } from './advice/versions.js';

export const advice = {
  ...membershipAdvice,
  ...dataAdvice,
  ...spaceAdvice,
  ...memoryAdvice,
  ...speedAdvice,
  ...securityAdvice,
  ...backupAdvice,
  ...quotaAdvice,
  ...versionAdvice,
} as const;

export type AdviceKind = keyof typeof advice;

/** Replaces the steps from the first one that needs a quorum, while there is none. */
export const postponedText = 'Further steps need a quorum. Check again when the cluster has one.';
