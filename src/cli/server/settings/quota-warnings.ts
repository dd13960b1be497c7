/** The warnings about `--quotas-file` that `--check-config` prints and a member logs. */

import { memoryPlanOf } from '../../../base/memory-plan.js';
import { unreservedShare } from '../../../diagnosis/thresholds.js';
import { configuredSpanMs } from '../../../quotas/history-span.js';
import type { Rule } from '../../../quotas/rules.js';
import { historyWarnings, ruleWarnings } from '../../../quotas/warnings.js';
import type { Config } from '../options.js';
import { autoCompactionOf } from './auto-compaction.js';

/** Returns warnings about `rules`. Pass `Infinity` for `quotaBytes` or `memoryLimitBytes` if it is unknown. */
export function quotaWarnings(
  rules: readonly Rule[],
  config: Config,
  quotaBytes: number,
  memoryLimitBytes: number,
): string[] {
  const compaction = autoCompactionOf(config);
  const spanMs = compaction.ok ? compaction.value && configuredSpanMs(compaction.value) : undefined;
  const members =
    new Set(
      config.initialCluster
        .split(',')
        .filter(Boolean)
        .map((entry) => entry.split('=')[0]),
    ).size || 1;
  const memoryBytes = unreservedShare * memoryPlanOf({ memoryLimitBytes }).stateBytes;
  return [...ruleWarnings(rules), ...historyWarnings(rules, { members, spanMs, quotaBytes, memoryBytes })];
}
