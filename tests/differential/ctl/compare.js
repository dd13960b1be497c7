/** Compares the outcomes of a command line, without times, sizes and the log. */
import { withPlainSpaces } from '../../harness/go-text.js';

export function differencesOf(theirs, ours) {
  return ['end', 'stdout', 'stderr'].flatMap((name) => {
    const [their, our] = [plain(theirs[name]), plain(ours[name])];
    return their === our
      ? []
      : [`${name}: etcdctl    ${JSON.stringify(their)}`, `${name}: quoratectl ${JSON.stringify(our)}`];
  });
}

function plain(text) {
  if (typeof text !== 'string') return text;
  // The log has a line for each call that failed, and the programs are right to log different things.
  // A command that quoratectl suggests names its cluster.
  const renamed = text.replace(/quoratectl(?: --endpoints=\S+(?= del ))?/g, 'etcdctl');
  const lines = withPlainSpaces(renamed).split('\n');
  const masked = lines.filter((line) => ![isLog, isOwn, isAdvice].some((kind) => kind.test(line))).map(withoutMetrics);
  return masked.join('\n');
}

const isLog = /^\{"level":/;
/** Help texts also list what only quoratectl has. */
const isOwn =
  /^ *(--glob|--time|--tree|backup|clients|config|--context|context|cp|--decode|--dry-run|--start-over|--replica|--show-secrets|diff|doctor|drain|du|export|history|import|locks|ls|migrate|mv|queue|rebalance|reconcile|services|top|undo|undrain)[ \t]|^ETCDCTL_CONTEXT=/;
/** Advice follows etcdctl's own text, on lines of its own. */
const isAdvice =
  /^(Hint: |Warning: (--write-out |\S+ is not encrypted, |the white space around |user \S+ already existed))/;

const withoutMetrics = (line) =>
  line
    .replace(/\b\d+(\.\d+)?(ns|\xc2\xb5s|ms|s)\b/g, 'TIME')
    .replace(/"(dbSize|dbSizeInUse|raftIndex|raftAppliedIndex)":\d+/g, '"$1":N')
    .replace(/("(?:DBSize|DBSizeInUse|RaftIndex|RaftAppliedIndex)" :) \d+/g, '$1 N')
    .replace(/("(?:ttl|TTL)" ?: ?)\d+/g, '$1N')
    .replace(/\b[\d.]+ [kM]B\b|\b\d+%/g, 'SIZE')
    // Cells are as wide as their content.
    .replace(/(\xe2\x94\x80)+/g, '-')
    .replace(/ +/g, ' ');
