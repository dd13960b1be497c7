/** The words for findings about tenants' quotas. */
import type { Advice } from '../template.js';

export const quotaAdvice = {
  quotasUnusable: {
    title: 'The quotas file of {name} is unusable.',
    text: 'A member keeps its previous rules until it restarts. One that starts with this file has none.',
    steps: [
      { needs: 'unlimited', text: 'No limits are in force on {unlimited}.' },
      { text: "Correct the file. The member's log names the error, and no restart is needed." },
    ],
  },
  quotasMissing: {
    title: 'No quota rules are reported by {name}.',
    text: 'Clients of a member without the rules are not limited.',
    steps: [{ text: 'Give every member the same --quotas-file. etcd cannot enforce it.' }],
  },
  quotasDiffer: {
    title: 'The members have different quota rules: {groups}.',
    steps: [{ text: 'Give every member the same file. It is reloaded without a restart.' }],
  },
  quotasLackUsers: {
    title: 'The quota rules for users apply to nobody on {name}.',
    text: 'Its clients have no user.',
    steps: [{ text: 'Enable authentication, or set --client-cert-auth.' }],
  },
  tenantHistory: {
    title: 'One tenant can fill {name} with history, within its quotas.',
    text: 'Small writes can add {rateBytes} a second through each member, and history is kept for {keptSeconds}. That makes {historyBytes}, but there is room for {roomBytes}.',
    steps: [
      { text: 'Lower the highest bytesPerSecond in the quotas file, compact sooner, or give the database more room.' },
    ],
  },
  tenantHistoryMemory: {
    title: 'One tenant can fill the memory of {name} with history, within its quotas.',
    text: 'Small writes can add {rateBytes} a second through each member, and history is kept for {keptSeconds}. That makes {historyBytes}, but there is room for {roomBytes}.',
    steps: [
      { text: 'Lower the highest bytesPerSecond in the quotas file, compact sooner, or raise the memory limit.' },
    ],
  },
  tenantWithoutRate: {
    title: 'Quota rule {n} leaves a tenant without a write rate, so it can fill the cluster with history.',
    steps: [{ text: 'Set bytesPerSecond in that rule, and in a rule for each name under its except.' }],
  },
  tenantRevisions: {
    title: 'One tenant can fill {name} with history, within its quotas.',
    text: 'Compaction keeps a number of revisions, however large they are.',
    steps: [{ text: 'Set --auto-compaction-mode=periodic, with a duration as the retention.' }],
  },
  tenantNearLimit: {
    title: 'A tenant uses {n}% of a quota.',
    steps: [
      {
        text: 'Reduce its usage, or raise its limit in the quotas file. Root sees its name in quoratectl doctor and on the Usage page. To see the prefixes that you may read:',
        command: 'quoratectl du',
      },
    ],
  },
} as const satisfies Record<string, Advice>;
