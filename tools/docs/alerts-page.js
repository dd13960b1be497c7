// @ts-check
/**
 * Builds `docs/reference/alerts.md` from the alert rules. Where `doctor` reports the same problem, the page prints its
 * remedy, so that the two cannot disagree.
 */
import { parse } from 'yaml';
import { formatFinding } from '../../dist/cli/ctl/diagnostics/finding-text.js';
import { risky } from '../../dist/diagnosis/finding.js';

/**
 * @typedef {object} Rule
 * @property {string} alert
 * @property {string} expr
 * @property {string} [for]
 * @property {{ severity: string }} labels
 * @property {{ summary: string }} annotations
 *
 * @typedef {object} Runbook
 * @property {import('../../dist/diagnosis/finding.js').Finding} [finding] An example of what `doctor` finds.
 * @property {string} [note] Background and links. It has a remedy only if there is no finding.
 */

const values = { revision: 'REVISION', dataBytes: 'N bytes', setAsideBytes: 0, detail: '' };

const certificateUse =
  'USE says what the certificate is for: `client`, `peer`, `peer-client`, `client-ca` or `peer-ca`.';

/** @type {Record<string, Runbook>} */
const runbooks = {
  EtcdMemberDown: { finding: risky('silent', { isMute: 0, remove: 'quoratectl member remove ID' }) },
  EtcdQuorumLost: {
    finding: risky('noQuorum'),
    note: 'The percentage leaves out learners and replicas that Prometheus has scraped within the last day. The alert also fires if the cluster is healthy but Prometheus can reach neither its leader nor most of its voters.',
  },
  EtcdClusterMissing: {
    note: 'In Kubernetes, look for pods that are pending or deleted. If you removed the cluster on purpose, the alert resolves after an hour.',
  },
  EtcdNoLeader: {
    finding: risky('noLeader'),
    note: 'If all members report this, [the quorum is lost](../how-to/recovery.md#quorum-lost).',
  },
  EtcdLeaderChangesOften: {
    finding: risky('leaderChanges'),
    note: 'If the network between the members is slow, [raise the heartbeat interval and the election timeout](../how-to/tuning.md#heartbeat-interval-and-election-timeout).',
  },
  EtcdProposalsFail: {
    finding: risky('failedWrites'),
    note: 'If the failures persist, the cluster has no leader or is overloaded.',
  },
  EtcdDiskSlow: { finding: risky('slowDisk') },
  EtcdPeerSlow: { note: 'Check the network between the two members, and whether either machine is overloaded.' },
  EtcdDatabaseAlmostFull: { finding: risky('nearlyFull', values) },
  EtcdNoSpace: {
    finding: risky('noSpace', { ...values, isLiveData: 0, hasRoom: 0 }),
    note: 'The steps below apply if the database has reached its quota. [A full disk or full memory](../how-to/recovery.md#database-space-exceeded) raises the same alarm.',
  },
  EtcdCorrupt: { finding: risky('corrupt') },
  EtcdDescriptorsAlmostUsedUp: {
    finding: risky('descriptorsHigh'),
    note: 'Set the limit with `LimitNOFILE=` in a systemd unit, or with `ulimit -n` in a shell.',
  },
  QuorateConnectionsRefused: {
    finding: risky('descriptorsHigh'),
    note: 'The member keeps working, because it reserves file descriptors for its own files and its peer connections, and memory for its data. Its log says which is short. If that is memory, raise the memory limit.',
  },
  QuorateTenantNearLimit: {
    finding: risky('tenantNearLimit', values),
    note: 'See [Quotas](../how-to/quotas.md).',
  },
  QuorateQuotasFileUnusable: { finding: risky('quotasUnusable', { ...values, unlimited: 0 }) },
  QuorateReplicaCutOff: {
    note: "The [replica](../how-to/sites.md) answers only serializable reads, from data that grows stale. Unless the voters have alerts too, they are unaffected: check the network between the replica and the voters' peer URLs.",
  },
  QuorateReplicaBehind: {
    note: "The [replica](../how-to/sites.md) serves stale serializable reads, and its other requests time out. The voters are unaffected. Check the replica's disk, CPU and log, and the bandwidth of its link.",
  },
  QuorateLoopDelayed: {
    note: 'Check CPU use and garbage collection in Grafana. A common cause is a client that reads a huge range without paging. A [profile](../how-to/monitoring.md#profiling) shows where the time goes.',
  },
  QuorateHeapAlmostFull: {
    finding: risky('heapHigh'),
    note: "The limit of the JavaScript heap is half of the member's memory limit, or Node's own heap limit if that is lower. A [heap profile](../how-to/monitoring.md#profiling) shows what fills the heap.",
  },
  QuorateDataOutgrowsMemory: {
    finding: risky('stateHigh', values),
    note: 'The [budget](../how-to/tuning.md#when-the-data-outgrows-memory) is the part of the memory limit that a member allows for data such as keys, revisions and leases. Once most voters have used 90% of their budgets, the cluster rejects new keys.',
  },
  QuorateMemoryAlmostFull: {
    finding: risky('memoryHigh'),
    note: "The memory in use includes the key index and buffers, which are outside the JavaScript heap. If the process has no memory limit, the machine's memory is used as the limit.",
  },
  QuorateDiskAlmostFull: {
    finding: risky('diskLow', values),
    note: 'The alert fires if the free space is below both 10% of the disk and 5 GiB. It also fires if the free space is smaller than the database, because a member needs [room to receive a snapshot](../how-to/maintenance.md#full-disk) from the leader. [Quarantined files](../how-to/repair.md#quarantined-files), which a repair leaves behind, take space too.',
  },
  QuorateCertificateExpiresSoon: {
    finding: risky('certificateExpires'),
    note: `${certificateUse} If your certificates are short-lived, lower the thresholds of this rule and of \`QuorateCertificateExpires\`.`,
  },
  QuorateCertificateExpires: { finding: risky('certificateExpires'), note: certificateUse },
  QuorateMemberRepaired: {
    finding: risky('damaged'),
    note: 'A member [repairs itself](../how-to/repair.md) automatically. CAUSE says why it had to: `values` if its value files were damaged, `log` if its WAL was damaged, `hash` if its data differed from that of the other members, and `lost-disk` if it started without its data.',
  },
  QuorateRepairStuck: {
    finding: risky('repairWaiting', values),
    note: 'A stuck repair is usually [waiting](../how-to/recovery.md#damaged-files) for a majority of the other members to respond, or for a large snapshot to arrive.',
  },
  QuorateDamageFound: {
    finding: risky('damaged'),
    note: 'If the cluster has only one member, that member has no peer to repair itself from, so [take a backup while it still runs](../how-to/repair.md#background-scrub).',
  },
  QuorateHashMismatch: {
    finding: risky('splitData'),
    note: 'If a majority of the members has the same data, the member that differs [repairs itself](../how-to/repair.md#hash-comparison). Check its disk and memory anyway, because a fault there may have caused the difference. Follow the steps below only if there is no such majority.',
  },
  QuorateScrubOverdue: {
    note: "The [scrub](../how-to/repair.md#background-scrub) rereads a member's files in the background to find damage. If it never completes, damage may go unnoticed. Look for the scrub's warnings in the member's log.",
  },
  QuorateBackupFailing: {
    finding: risky('backupFailing'),
    note: 'A failed verification of the backup also fires this alert.',
  },
  QuorateBackupStale: {
    finding: risky('backupLate'),
    note: 'The rule also fires if backups are enabled but the first one has not succeeded yet.',
  },
  QuorateBackupUnverified: {
    finding: risky('backupUnverified'),
    note: 'The verification interval is set by `--backup-verify-interval`, and is 24 hours by default.',
  },
};

const introduction = `# Alerts

This page describes [the Prometheus alert rules](../../deploy/prometheus/alerts.yml). [Monitoring](../how-to/monitoring.md#prometheus-and-grafana) shows how to load the rules. For any alert, start with \`quoratectl doctor\`, which prints the same steps as this page, with your cluster's values filled in. Words in capitals, such as JOB and INSTANCE, stand for values that differ from one alert to the next. INSTANCE is the member that the alert is about, and JOB is the Prometheus scrape job of its cluster. REVISION is the revision up to which to compact. \`quoratectl doctor\` fills in the current revision, so run it again if you have deleted keys since its last run.

The rules treat a Prometheus target as a member if the name of its scrape job contains \`etcd\` or \`quorate\`, or if it has served etcd's metrics within the last day. Members with the same \`job\` and \`namespace\` labels form one cluster, so two clusters in one namespace need separate jobs. Rules named \`Etcd*\` also work for etcd.

\`promtool test rules deploy/prometheus/alerts.test.yml\` tests each rule. \`npm run test:full alerts\` also triggers most of them in a real cluster.`;

/** @param {string} rulesText The Prometheus rule file. */
export function alertsPageOf(rulesText) {
  /** @type {{ groups: { rules: Rule[] }[] }} */
  const { groups } = parse(rulesText);
  const rules = groups.flatMap((group) => group.rules);
  /** @param {string} severity */
  const sections = (severity) => rules.filter(({ labels }) => labels.severity === severity).flatMap(paragraphsOf);
  return `${[introduction, '## Critical', ...sections('critical'), '## Warnings', ...sections('warning')].join('\n\n')}\n`;
}

/** @param {Rule} rule */
function paragraphsOf(rule) {
  const runbook = runbooks[rule.alert];
  if (runbook === undefined) throw new Error(`add ${rule.alert} to tools/docs/alerts-page.js`);
  const { finding, note } = runbook;
  return [
    `### ${rule.alert}`,
    `> ${withPlaceholders(rule.annotations.summary)}`,
    note,
    finding && formatFinding(finding).remedy.map(listItem).join('\n'),
    rule.for === undefined
      ? 'The alert fires as soon as this expression is true:'
      : `The alert fires when this expression has been true for \`${rule.for}\`:`,
    `\`\`\`promql\n${rule.expr.trim()}\n\`\`\``,
  ].filter(Boolean);
}

/** @param {string} summary */
const withPlaceholders = (summary) =>
  summary
    .replace('{{ $labels.To }}', 'PEER')
    .replace(/{{ \$labels\.(\w+) }}/g, (_, label) => label.toUpperCase())
    .replace('{{ $value | humanizePercentage }}', 'N%')
    .replace('{{ $value | humanizeDuration }}', 'DURATION')
    .replace('{{ $value | humanize1024 }}B', 'N bytes')
    .replace('{{ $value | humanize }}', 'N');

/**
 * Marks up a line of a remedy. A command is the whole line, or the rest of it after a colon.
 *
 * @param {string} line
 */
const listItem = (line) =>
  `- ${line
    .replace(/(?<=^|: )(?:quorate[cu]tl|dmesg|iostat).*|quoratectl doctor|--[\w-]+/g, '`$&`')
    .replace(/docs\/(\S+\.md)/, '[$1](../$1)')}`;
