// @ts-check
/** Says which runs include a file of unit tests. Paths are those of the sources, relative to the root. */

/** @type {(list: string) => string[]} */
const testFiles = (list) =>
  list
    .trim()
    .split(/\s+/)
    .map((name) => `src/${name}.test.ts`);

/** `npm test` leaves these files to the gate. Each takes several seconds, and fewer seeds are no remedy. */
export const slowFiles = testFiles(`
  apply/kv-applier backup/copies backup/lost-response backup/simulation backup/last-good-backup cli/bundle cli/ctl/quoratectl
  cli/utl/quorateutl client/channel/credentials client/channel/process-end client/lease/keeper client/lock/lock
  disk/values/saved-index disk/values/catalog disk/values/stored-values disk/values/stored-view disk/values/value-checksums
  host/security/disk host/security/permissions host/security/secrets host/security/tokens http/json/auth
  http/json/web-socket/web-socket http/ui-api/key-tree http/ui-api/routes member/leadership/preference
  member/leadership/stalled-leader member/log/retained-log member/membership/cluster-version member/preferred-leader
  member/proposals/proposal-forwarding member/snapshot/snapshots mvcc/long-history mvcc/range-selection
  net/accepted-socket net/peers/snapshots net/tls/client-certificates net/tls/tls proxy/grpc/grpc-proxy
  proxy/http/http-proxy raft/conf-change rpc/clients/quota-gate rpc/turns server/compaction v2/store
  wire/grpc/late-frames formats/wal/segment-reader`);

/** `npm test` gives these files a tenth of their seeds. Their tests must not count on what all seeds cover together. */
export const filesWithManySeeds = testFiles(`
  auth/key-ranges cli/ctl/data/relocation http/ui-api/key-search http/ui-api/pattern http/v2/faults
  lease/deadlines lease/store member/snapshot/dump member/state/auto-compaction mvcc/index/paged-key-index mvcc/store
  mvcc/watch/hub mvcc/watch/ranges raft/inflights raft/unstable formats/bolt/bolt wire/grpc/parts wire/grpc/windows
  wire/messages/requests wire/peer/streams wire/raftpb/codec`);

/** The folders of the core. Those in one row run much of the same code. */
export const coreFolders = [
  ['member', 'repair', 'server'],
  ['rpc', 'http', 'apply', 'auth', 'cluster', 'lease', 'quotas', 'v2'],
  ['mvcc', 'raft', 'wire', 'formats', 'base', 'diagnosis', 'kubernetes'],
];

/** @type {(source: string) => string} Returns an empty string for a file that is not in a folder of `src/`. */
export const folderOf = (source) => /^src\/([^/]+)\//.exec(source)?.[1] ?? '';

/** @param {string} source */
export const isSimulation = (source) =>
  folderOf(source) === 'sim' || (folderOf(source) === 'backup' && slowFiles.includes(source));

/** @param {string} source */
export const isLong = (source) => source.includes('.long.test.');

/** @param {string} source */
const needsNoMachine = (source) => coreFolders.flat().includes(folderOf(source)) || isSimulation(source);

/**
 * Every file is in exactly one of `core`, `host` and `long`. The gate runs the first two.
 *
 * @satisfies {Record<string, (source: string) => boolean>}
 */
export const tiers = {
  /** What `npm test` runs. */
  quick: (source) => !isLong(source) && !isSimulation(source) && !slowFiles.includes(source),
  /** Tests that use no socket and no real timer. */
  core: (source) => !isLong(source) && needsNoMachine(source),
  host: (source) => !isLong(source) && !needsNoMachine(source),
  long: isLong,
  all: () => true,
};
