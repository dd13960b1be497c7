// @ts-check
/**
 * The suites of the full tier: everything that `.ci/run` leaves out. Each is a script that exits with an error on a
 * failure.
 *
 * @typedef {object} Suite
 * @property {string} name
 * @property {string[]} args The arguments of Node.
 * @property {string[]} needs Programs that must be on the PATH.
 * @property {string} proves
 * @property {true} [parallel] No verdict depends on elections or timeouts, so it may share the machine.
 * @property {number} [node] The major version of Node. By default the release's, but the user's for unit tests and npm.
 * @property {Record<string, string>} [env]
 */

/** @param {string} file */
const nodeTest = (file) => ['--test', '--test-reporter=spec', file];
/** @param {...string} files */
const oneByOne = (...files) => ['--test', '--test-concurrency=1', '--test-reporter=spec', ...files];

const clusterTools = ['go', 'micromamba', 'unshare', 'nsenter', 'ip', 'mount', 'curl', 'pgrep'];
const releaseTools = ['npm', 'patchelf', 'umoci'];
// dmsetup brings a library that the engine needs.
const dockerTools = ['npm', 'patchelf', 'micromamba', 'unshare', 'ip', 'mount', 'iptables', 'dmsetup'];
const vmTools = [...releaseTools, 'go', 'unshare', 'ip', 'debootstrap', 'mkfs.ext4', 'qemu-system-x86_64', 'qemu-img'];

/** @type {Suite[]} */
export const suites = [
  {
    name: 'simulator',
    args: ['tools/sim.js', 'cluster', '--planted', '--seeds', '120'],
    needs: [],
    parallel: true,
    proves: 'simulated clusters keep every rule in 120 runs, and each planted fault is found',
  },
  {
    name: 'raft-mutants',
    args: ['tools/raft-mutants.js'],
    needs: ['go'],
    parallel: true,
    proves: 'each fault that is planted in raft is caught',
  },
  {
    name: 'go',
    args: nodeTest('tests/go/go.test.js'),
    needs: ['go'],
    parallel: true,
    proves: 'the Go programs pass go vet, and the harness builds and starts etcd 3.4 to 3.7',
  },
  {
    name: 'results',
    args: nodeTest('tests/results.test.js'),
    needs: ['git'],
    parallel: true,
    proves: 'results of this tier count only for the commit that they ran on',
  },
  {
    name: 'formats',
    args: nodeTest('tests/e2e/formats.test.js'),
    needs: ['git'],
    parallel: true,
    proves: 'directories of each release open whole, and no build touches a format that it does not know',
  },
  {
    name: 'upgrade',
    args: nodeTest('tests/e2e/upgrade.test.js'),
    needs: ['git', 'npm'],
    proves: 'a cluster upgrades from every release and rolls back as documented, under writes, and loses nothing',
  },
  {
    name: 'platform',
    args: nodeTest('tests/e2e/platforms/programs.test.js'),
    needs: ['npm'],
    proves: 'locks, kills, snapshots, signals and the tools work on this system',
  },
  {
    name: 'wine',
    args: nodeTest('tests/e2e/platforms/wine.test.js'),
    needs: ['git', 'npm', 'wine', 'ld'],
    proves: "with Node's Windows build under Wine, the project builds and packs, and its programs work",
  },
  {
    name: 'workflow',
    args: nodeTest('tests/e2e/platforms/workflow.test.js'),
    needs: ['micromamba'],
    parallel: true,
    proves: 'actionlint accepts the GitHub workflow, and Docker Compose its file',
  },
  {
    name: 'damage',
    args: nodeTest('tests/chaos/damage.test.js'),
    needs: [],
    parallel: true,
    proves: 'each damage to each file ends in the right data, or in a refusal that names the file',
  },
  {
    name: 'failpoints',
    args: nodeTest('tests/chaos/failpoints/under-load.test.js'),
    needs: [],
    proves: 'a crash, an error or a sleep at each failpoint under load loses no write, read or event',
  },
  {
    name: 'robustness',
    args: ['tests/chaos/failpoints/robustness.js'],
    needs: ['go', 'prlimit'],
    proves: "the regression and exploratory scenarios of etcd's own robustness suite pass, without a repair",
  },
  {
    name: 'etcd-verdicts',
    args: nodeTest('tests/differential/etcd-suites/verdict.test.js'),
    needs: [],
    parallel: true,
    proves: "an unlisted failure, a listed test that passes and a hang all fail etcd's suites",
  },
  {
    name: 'etcd-e2e',
    args: ['tests/differential/etcd-suites/run.js', 'e2e'],
    needs: ['go', 'unshare', 'ip', 'curl'],
    proves: "etcd's own tests/e2e pass with our programs, apart from the documented differences",
  },
  {
    name: 'etcd-common',
    args: ['tests/differential/etcd-suites/run.js', 'common'],
    needs: ['go', 'unshare', 'ip'],
    proves: "etcd's own tests/common pass with our programs, also in clusters with etcd 3.6",
  },
  {
    name: 'fuzzer',
    args: nodeTest('tests/chaos/fuzz/engine.test.js'),
    needs: [],
    proves: 'the fuzzer finds planted errors, hangs and allocations',
  },
  {
    name: 'fuzz',
    args: ['tests/chaos/fuzz/run.js', '--inputs', '1000000', '--files', '^[a-o]'],
    needs: [],
    parallel: true,
    proves:
      'each parser of backups and protocols accepts or refuses a million broken inputs, in bounded time and memory',
  },
  {
    name: 'fuzz-settings',
    args: ['tests/chaos/fuzz/run.js', '--inputs', '1000000', '--files', '^settings'],
    needs: [],
    parallel: true,
    proves: 'each parser of settings accepts or refuses a million broken inputs, in bounded time and memory',
  },
  {
    name: 'fuzz-rest',
    args: ['tests/chaos/fuzz/run.js', '--inputs', '1000000', '--files', '^(?![a-o]|settings)'],
    needs: [],
    parallel: true,
    proves: 'every other parser accepts or refuses a million broken inputs, in bounded time and memory',
  },
  {
    name: 'simulator-damage',
    args: ['tools/sim.js', 'cluster', '--damage', '--planted', '--seconds', '6', '--seeds', '500'],
    needs: [],
    parallel: true,
    proves: 'simulated members repair damaged disks in 500 runs, and each mistake planted into the repair is found',
  },
  {
    name: 'repair',
    args: [
      ...nodeTest('tests/chaos/repair.test.js'),
      'tests/chaos/repair-embedded.test.js',
      'tests/chaos/repair-running.test.js',
      'tests/chaos/repair-harm.test.js',
    ],
    needs: ['go'],
    proves: 'damaged members repair themselves under load, also among Go members, or refuse by name',
  },
  {
    name: 'damage-repaired',
    args: nodeTest('tests/chaos/damage-repaired.test.js'),
    needs: [],
    proves: 'each damage to one member of three is repaired, or refused by name (an eighth of all cases)',
  },
  {
    name: 'directories',
    args: nodeTest('tests/e2e/directories.test.js'),
    needs: ['go'],
    proves: 'mount points, links, shared volumes and full disks lose nothing',
  },
  {
    name: 'runbooks',
    args: nodeTest('tests/e2e/runbooks.test.js'),
    needs: ['go', 'git', 'npm'],
    proves: 'a copied database, a lone or repeated restore, a moved member and a rejected certificate are reported',
  },
  {
    name: 'operators',
    args: oneByOne('tests/e2e/operators.test.js', 'tests/e2e/reconcile.test.js'),
    needs: ['go'],
    proves: 'contexts, ls, cp, mv, locks, services, reconcile users and the bundle work, also against etcd',
  },
  {
    name: 'unattended',
    args: nodeTest('tests/e2e/unattended.test.js'),
    needs: [],
    proves: 'programs outlast a hangup, repeated signals and an outage, and report output that was cut short',
  },
  {
    name: 'prompts',
    args: nodeTest('tests/e2e/prompts.test.js'),
    needs: ['script'],
    parallel: true,
    proves: 'a password that is asked for goes together with other input, in a terminal and through a pipe',
  },
  {
    name: 'usage',
    args: nodeTest('tests/e2e/usage.test.js'),
    needs: [],
    proves: 'top, du and the audit log say who loads, fills and changes the database',
  },
  {
    name: 'quotas',
    args: nodeTest('tests/e2e/quotas.test.js'),
    needs: ['go', 'chromium'],
    proves: 'quotas follow their file beside a member of etcd, and show in du, doctor and the dashboard',
  },
  {
    name: 'quotas-kubernetes',
    args: nodeTest('tests/e2e/kubernetes/quotas.test.js'),
    needs: ['go', 'micromamba'],
    proves:
      'a kube-apiserver that floods is refused and recovers, and another on the same cluster has no failed request',
  },
  {
    name: 'replacement',
    args: nodeTest('tests/e2e/replacement.test.js'),
    needs: ['go'],
    proves: 'a member that has lost its disk replaces itself or is refused, and new clusters start in any order',
  },
  {
    name: 'replicas',
    args: nodeTest('tests/e2e/replicas/operations.test.js'),
    needs: [],
    proves:
      'read replicas are added, replaced, repaired and promoted as the manual says, and clients fall back from them',
  },
  {
    name: 'replicas-history',
    args: nodeTest('tests/e2e/replicas/history.test.js'),
    needs: ['go'],
    proves: 'clients of read replicas see one history under faults, also beside voters of etcd and of 0.4.0',
  },
  {
    name: 'scrub',
    args: nodeTest('tests/chaos/scrub.test.js'),
    needs: ['go'],
    proves: 'damaged files and members that differ are found without a request, and healthy ones raise no alarm',
  },
  {
    name: 'soak',
    args: nodeTest('tests/chaos/soak.test.js'),
    needs: [],
    proves: 'a cluster loses nothing in a quarter of an hour of kills, partitions, damage, and wiped and full disks',
  },
  {
    name: 'full-disk',
    args: nodeTest('tests/e2e/full-disk.test.js'),
    needs: [],
    proves: 'on small file systems that fill up, members raise NOSPACE, and still delete, defragment and restart',
  },
  ...[
    { name: 'matrix', roles: ['leader'], victim: 'the leader' },
    { name: 'matrix-rest', roles: ['follower', 'learner', 'all'], victim: 'a follower, a learner or all members' },
  ].map(({ name, roles, victim }) => ({
    name,
    args: ['tests/chaos/matrix/run.js', ...roles],
    needs: ['go', 'unshare', 'mount', 'ip', 'tc', 'nft', 'setpriv', 'prlimit', 'fsfreeze', 'mkfs.ext4', 'faketime'],
    proves: `under each fault of ${victim}, users fare no worse than with Go etcd`,
  })),
  {
    name: 'failover',
    args: nodeTest('tests/chaos/matrix/failover/cells.test.js'),
    needs: ['go', 'unshare', 'mount', 'python3', 'micromamba', 'haproxy'],
    proves: 'a member that cannot serve is no worse than a stopped etcd for Patroni, JSON clients and load balancers',
  },
  {
    name: 'departures',
    args: oneByOne('tests/e2e/departures/cluster.test.js', 'tests/e2e/departures/limits.test.js'),
    needs: ['go', 'prlimit', 'unshare', 'mount'],
    proves: 'what members do by themselves and etcd does not is run on both, and users gain from it',
  },
  {
    name: 'stalled-disk',
    args: nodeTest('tests/e2e/stalled-disk.test.js'),
    needs: ['fsfreeze'],
    proves: "while the leader's file system is frozen, another member takes over, and no write or lease is lost",
  },
  {
    name: 'preferred-leader',
    args: nodeTest('tests/e2e/preferred-leader.test.js'),
    needs: ['go'],
    proves: 'the leadership moves to the highest priority, and seldom to a member that fails again and again',
  },
  {
    name: 'renewals',
    args: nodeTest('tests/e2e/renewals.test.js'),
    needs: ['go'],
    proves: '20,000 short leases stay alive through followers on a busy machine',
  },
  {
    name: 'in-place',
    args: nodeTest('tests/e2e/in-place.test.js'),
    needs: ['go'],
    proves: 'a first start converts the directory of etcd 3.4 to 3.7, with the members that etcd would find',
  },
  {
    name: 'certificates',
    args: nodeTest('tests/differential/certificates.test.js'),
    needs: ['go'],
    parallel: true,
    proves: 'thousands of generated chains get the verdict of Go, and hundreds the same alerts in handshakes',
  },
  {
    name: 'certificates-in-programs',
    args: nodeTest('tests/e2e/certificates.test.js'),
    needs: ['go'],
    proves: "members, proxies and clients judge certificates by Go's rules on each of their TLS sides",
  },
  {
    name: 'guards',
    args: [...nodeTest('tests/e2e/guards/cluster.test.js'), 'tests/e2e/guards/programs.test.js'],
    needs: ['go'],
    proves:
      'certificates promote at followers, passwords work without a quorum, and no program shows a secret or opens a debugger',
  },
  {
    name: 'limits',
    args: [
      '--test',
      '--test-concurrency=1',
      '--test-reporter=spec',
      ...['refusals', 'slow-readers', 'native-packages', 'checksum-fallback', 'proxy-refusals'].map(
        (name) => `tests/e2e/limits/${name}.test.js`,
      ),
    ],
    needs: [],
    proves:
      'with 256 MiB of memory, input beyond a limit is refused and slow readers are served; a missing binary is named',
  },
  {
    name: 'network',
    args: ['tests/e2e/network/run.js'],
    needs: ['go', 'unshare', 'ip', 'mount'],
    proves: 'names, wildcard listeners and HTTP proxies work as in etcd, and a silent name delays nothing else',
  },
  {
    name: 'client-restore',
    args: nodeTest('tests/e2e/client/restore.test.js'),
    needs: ['go'],
    proves:
      'a running client notices restores of Go etcd and Quorate, mistakes nothing else for one, and logs in again',
  },
  {
    name: 'recipes-survive',
    args: nodeTest('tests/chaos/recipes-survive.test.js'),
    needs: ['go'],
    proves: 'every recipe goes on after a restore, an expired token and a changed password, on Go etcd and Quorate',
  },
  {
    name: 'ecosystem',
    args: nodeTest('tests/e2e/packages/ecosystem.test.js'),
    needs: ['npm'],
    proves:
      'the packages work with pnpm, Yarn, Vitest, Jest, Vite and esbuild, pass publint and attw, and their examples run',
  },
  {
    name: 'opentelemetry',
    args: nodeTest('tests/e2e/packages/opentelemetry.test.js'),
    needs: ['npm', 'go'],
    parallel: true,
    proves: "the example's spans and those of Quorate or Go etcd form one trace",
  },
  {
    name: 'corners',
    args: nodeTest('tests/differential/corners.test.js'),
    needs: ['go'],
    proves: 'hashes after quick compactions, sorted streams and empty range ends equal those of Go etcd',
  },
  {
    name: 'old-options',
    args: nodeTest('tests/differential/old-options.test.js'),
    needs: ['go'],
    proves: 'the options of etcd 3.4 to 3.6 are accepted, and those that installers write start a member',
  },
  {
    name: 'moving',
    args: oneByOne('tests/e2e/moving/matrix.test.js', 'tests/chaos/migrate/run.js'),
    needs: ['go'],
    proves: 'clusters of etcd 3.5 to 3.7 move to Quorate and back in three ways, also under load, and lose nothing',
  },
  {
    name: 'migrate-check',
    args: nodeTest('tests/e2e/moving/check.test.js'),
    needs: ['go'],
    proves: '`migrate check` finds what stands in the way in clusters and directories of etcd 3.4 to 3.7',
  },
  {
    name: 'moving-page',
    args: nodeTest('tests/e2e/moving/page.test.js'),
    needs: ['go'],
    proves: 'the commands of docs/how-to/moving.md work as they are written',
  },
  {
    name: 'release',
    args: ['tests/e2e/release/run.js'],
    needs: [...clusterTools, ...releaseTools, 'debootstrap', 'skopeo', 'systemd-analyze', 'groff', 'chromium'],
    proves: 'archive, Debian package and image run a member without Node, also for kubeadm, and build reproducibly',
  },
  {
    name: 'docker',
    args: ['tests/e2e/publish/run.js', 'docker'],
    needs: dockerTools,
    proves: "under a real Docker Engine, the manual's container works, and Compose's members survive the kill of one",
  },
  {
    name: 'publish',
    args: ['tests/e2e/publish/run.js', 'publish'],
    needs: [...clusterTools, ...dockerTools, 'debootstrap', 'skopeo'],
    proves: 'a release is published to real registries, resumes after a failure, is never replaced, and installs',
  },
  {
    name: 'kubernetes',
    args: ['tests/e2e/kubernetes/run.js'],
    needs: [...clusterTools, ...releaseTools],
    proves: "kubeadm's control plane moves from etcd 3.5 and back as its page says, and no watcher misses an event",
  },
  {
    name: 'vm-systemd',
    args: ['tests/e2e/vm/run.js', 'systemd'],
    needs: vmTools,
    proves: "under a real systemd, members move in from etcd's units and back, and the package upgrades",
  },
  {
    name: 'vm-kubeadm',
    args: ['tests/e2e/vm/run.js', 'kubeadm'],
    needs: [...vmTools, 'micromamba'],
    proves: "containerd runs the image, and a real kubelet runs kubeadm's pod through a migration and a renewal",
  },
  {
    name: 'vm-chart',
    args: ['tests/e2e/vm/run.js', 'chart'],
    needs: [...vmTools, 'micromamba', 'dnsmasq'],
    proves: 'a real kubelet runs the chart through an upgrade, a restore and a lost volume',
  },
  {
    name: 'vm-takeover',
    args: ['tests/e2e/vm/run.js', 'takeover'],
    needs: [...vmTools, 'micromamba', 'dnsmasq'],
    proves: 'under a real kubelet, three etcd members with TLS and users move to the chart and back',
  },
  ...['ext4', 'xfs', 'btrfs'].map((fileSystem) => ({
    name: `vm-power-${fileSystem}`,
    args: ['tests/e2e/vm/run.js', 'power'],
    env: { POWER_FILE_SYSTEM: fileSystem },
    needs: vmTools,
    proves: `34 power failures of a virtual machine lose no acknowledged write on ${fileSystem}`,
  })),
  {
    name: 'memory',
    args: nodeTest('tests/e2e/limits/memory.test.js'),
    needs: ['go'],
    proves: 'under a real limit of 256 MiB, members convert, start again, and serve or refuse each request',
  },
  {
    name: 'overload',
    args: nodeTest('tests/e2e/limits/overload.test.js'),
    needs: ['go', 'mkfs.ext4', 'mount'],
    proves: 'with 256 MiB each, members refuse ten times their load clearly, keep their leases, and recover',
  },
  {
    name: 'catch-up',
    args: nodeTest('tests/e2e/catch-up.test.js'),
    needs: ['go'],
    proves: 'new, lagging and damaged members get compressed files, Go members a database, and new clusters no quota',
  },
  {
    name: 'neighbors',
    args: nodeTest('tests/e2e/limits/neighbors.test.js'),
    needs: ['go', 'chrt'],
    proves: 'beside five kinds of flood, also at 256 MiB, a quiet client gets no refusal and keeps its lease',
  },
  {
    name: 'helm',
    args: ['tests/e2e/helm/run.js'],
    needs: ['go', 'git', 'micromamba', 'unshare', 'nsenter', 'chroot', 'ip', 'mount'],
    proves:
      "an API server accepts the chart, and its pods' commands survive restarts, scaling, a wiped volume and a takeover",
  },
  {
    name: 'helm-newest',
    args: ['tests/e2e/helm/run.js'],
    env: { KUBERNETES_VERSION: '1.34.3', HELM_VERSION: '3.19.0' },
    needs: ['go', 'git', 'micromamba', 'unshare', 'nsenter', 'chroot', 'ip', 'mount'],
    proves: 'the same holds with the newest Kubernetes that conda-forge has, and with Helm 3',
  },
  {
    name: 'backup-takeover',
    args: nodeTest('tests/e2e/backup/takeover.test.js'),
    needs: ['micromamba'],
    proves: 'after a kill and an outage of a folder or SeaweedFS, restores to 20 random revisions equal the cluster',
  },
  {
    name: 'backup-chains',
    args: nodeTest('tests/e2e/backup/chains.test.js'),
    needs: ['go'],
    proves: 'backups go on in mixed and partitioned clusters, name a broken chain, and delete only what is theirs',
  },
  {
    name: 'backup-repair',
    args: nodeTest('tests/e2e/backup/repair.test.js'),
    needs: ['unshare', 'mount'],
    proves:
      'backups stay whole on small and full disks, and while the scrub or a repair replaces the files of a member',
  },
  {
    name: 'backup-operations',
    args: nodeTest('tests/e2e/backup/operations.test.js'),
    needs: ['git', 'npm'],
    proves:
      'unknown times are refused, encryption never lapses, and backups work in strict buckets and after an upgrade',
  },
  {
    name: 'backup-buckets',
    args: nodeTest('tests/e2e/backup/buckets.test.js'),
    needs: [],
    proves: 'every feature of backups works with Object Lock, with a policy for one prefix, and without deletions',
  },
  {
    name: 'backup-credentials',
    args: nodeTest('tests/e2e/backup/credentials.test.js'),
    needs: ['unshare', 'ip'],
    proves: 'each source of AWS credentials works and is renewed, against mocks',
  },
  {
    name: 'backup-dashboard',
    args: nodeTest('tests/e2e/backup/dashboard.test.js'),
    needs: ['chromium'],
    proves: 'the dashboard shows what the backups cover, and their last error',
  },
  {
    name: 'backup-simulation',
    args: ['tools/sim-backups.js'],
    needs: [],
    parallel: true,
    proves: 'in 5,000 simulated runs with faults, every restore is exact or refused',
  },
  {
    name: 'backup-restore',
    args: [
      ...nodeTest('tests/e2e/backup/restore.test.js'),
      'tests/e2e/backup/format.test.js',
      'tests/e2e/backup/mistakes.test.js',
    ],
    needs: ['go', 'micromamba'],
    proves: 'leases, users, v2 keys and prefixes are restored, also from an encrypted backup and one of format 1',
  },
  {
    name: 'unit',
    args: ['tools/test.js'],
    needs: ['git'],
    proves: "the short unit tests pass on your own Node, also those that the gate runs on the release's",
  },
  {
    name: 'long',
    args: ['tools/test.js', '--long'],
    needs: ['git'],
    proves: 'the unit tests that take too long for `npm test` pass',
  },
  ...[24, 26].map((node) => ({
    name: `node${node}`,
    args: ['tools/test.js', '--all'],
    node,
    needs: ['git', 'npm'],
    proves: `all unit tests pass on Node ${node}`,
  })),
  {
    name: 'cost',
    args: ['bench/cost/run.js', '--check'],
    needs: ['valgrind', 'git'],
    proves: 'no scenario takes 2 % more instructions than in the last release, unless the reason is recorded',
    parallel: true,
  },
  {
    name: 'turns',
    // A garbage collection can bring a turn close to 20 ms. A request that is not sliced takes hundreds.
    args: ['tests/e2e/turns/run.js', '--kinds', 'quorate', '--judge', '--turn-ms', '50'],
    needs: [],
    proves: 'the most expensive requests on a million keys hold up no other client, lease or leader',
  },
  {
    name: 'h2spec',
    args: ['tests/e2e/h2spec/run.js'],
    needs: ['go'],
    parallel: true,
    proves: 'HTTP/2 conformance, including strict mode',
  },
  {
    name: 'grpc',
    args: ['tests/differential/grpc/run.js'],
    needs: ['go'],
    parallel: true,
    proves: 'calls and hand-written frames have the same outcome as on a Go server',
  },
  {
    name: 'wal',
    args: ['tests/differential/wal/run.js'],
    needs: ['go'],
    parallel: true,
    proves: 'Go reads our log files, and we read its',
  },
  {
    name: 'transcripts',
    args: ['tests/differential/raft/transcripts.js'],
    needs: ['go'],
    parallel: true,
    proves: "our raft reproduces the transcripts of etcd's, line by line",
  },
  {
    name: 'codec',
    args: ['tests/differential/raft/codec.js'],
    needs: ['go'],
    parallel: true,
    proves: "arbitrary bytes are decoded as a raft message like in Go's raftpb",
  },
  {
    name: 'clients',
    args: ['tests/e2e/clients/run.js'],
    needs: ['go', 'python3', 'etcdctl'],
    parallel: true,
    proves: 'real clients in four languages work',
  },
  {
    name: 'configuration',
    args: oneByOne('tests/differential/configuration/run.js', 'tests/differential/config-file.test.js'),
    needs: ['go'],
    parallel: true,
    proves: 'flags, variables and configuration files are accepted, refused and understood as by Go etcd',
  },
  {
    name: 'ctl',
    args: ['tests/differential/ctl/run.js'],
    needs: ['go'],
    proves: 'quoratectl prints and returns the same as etcdctl, whatever one types',
  },
  {
    name: 'screens',
    args: ['tests/differential/ctl/screens.js'],
    needs: ['script'],
    proves: '`quoratectl top` says in a terminal what is wrong with a cluster, within seconds',
  },
  {
    name: 'twin',
    args: nodeTest('tests/differential/twin.test.js'),
    env: { TWIN_GENERATORS: 'all' },
    needs: ['go'],
    proves: 'every response equals that of Go etcd: to any request, for every kind of caller, and across restarts',
  },
  {
    name: 'watch-framing',
    args: nodeTest('tests/differential/watch-framing.test.js'),
    needs: ['go'],
    parallel: true,
    proves: 'large and resumed watches come in the responses, chunks and frames of Go etcd, also through the proxy',
  },
  {
    name: 'applications',
    args: ['tests/e2e/applications.test.js'],
    needs: ['micromamba', 'unshare', 'ip'],
    proves: 'CoreDNS and Vault stay current through restarts of all members and compactions',
  },
  {
    name: 'gateway',
    args: ['tests/differential/gateway/run.js'],
    needs: ['go', 'python3', 'curl'],
    proves: 'the JSON gateway answers like that of Go etcd, also to real clients',
  },
  {
    name: 'v2',
    args: ['tests/differential/v2/run.js'],
    needs: ['go', 'bash', 'curl', 'python3'],
    proves: 'the v2 API answers like that of etcd 3.4, also to python-etcd, and its recipes work as printed',
  },
  {
    name: 'ctl-v2',
    args: ['tests/differential/ctl-v2/run.js'],
    needs: ['go', 'bash'],
    proves: 'quoratectl and etcdctl 3.4 print and return the same for the v2 API, on etcd 3.4 and on Quorate',
  },
  {
    name: 'raft',
    args: ['tests/differential/raft/twin.js'],
    needs: ['go'],
    parallel: true,
    proves: "our raft behaves like Go's library, step by step",
  },
  {
    name: 'floods',
    args: ['tests/e2e/limits/floods/run.js'],
    needs: [],
    proves: 'every known flood ends with the right error, and other clients are still served',
  },
  {
    name: 'history',
    args: ['tests/e2e/history/run.js'],
    needs: [],
    proves: 'a key with a long history can be watched, read, hashed and compacted while others read',
  },
  {
    name: 'peers',
    args: nodeTest('tests/differential/peers/run.js'),
    needs: ['go'],
    proves: "messages and snapshots cross to etcd's rafthttp and back, and strangers get the same responses",
  },
  {
    name: 'members',
    args: ['tests/differential/members/run.js'],
    needs: ['go'],
    proves: 'membership changes get the same responses as from three Go members',
  },
  {
    name: 'snapshot',
    args: ['tests/differential/snapshot/run.js'],
    needs: ['go', 'etcdctl'],
    parallel: true,
    proves: 'each program describes and restores snapshots of the other',
  },
  {
    name: 'utl',
    args: ['tests/differential/utl/run.js'],
    needs: ['go'],
    parallel: true,
    proves: 'quorateutl prints what etcdutl does, and moves a member from Go to Quorate and back without a loss',
  },
  {
    name: 'auth',
    args: ['tests/differential/auth/run.js'],
    needs: ['go'],
    proves: 'Go and Quorate members agree on users and permissions, whichever leads, joins or is restored',
  },
  {
    name: 'leases',
    args: ['tests/differential/leases/run.js'],
    needs: ['go'],
    proves: 'leases work on every member of clusters of both kinds, and members agree on leases and hashes',
  },
  {
    name: 'discovery',
    args: nodeTest('tests/differential/discovery/run.js'),
    needs: ['go'],
    proves: 'Go and Quorate members find each other through tokens and DNS, and fail for the same reasons',
  },
  {
    name: 'proxy',
    args: ['tests/differential/proxy/isolated.js'],
    needs: ['go', 'etcdctl', 'unshare', 'ip', 'mount'],
    proves: 'gateway and proxy forward like those of Go etcd, but never to themselves or to strangers',
  },
  {
    name: 'grpc-proxy',
    args: oneByOne('tests/differential/grpc-proxy/run.js', 'tests/e2e/grpc-proxy.test.js'),
    needs: ['go', 'python3', 'etcdctl'],
    proves:
      'clients use our gRPC proxy like a member, also through hangs, restarts and restores, and it merges their watches',
  },
  {
    name: 'tracing',
    args: ['tests/differential/tracing/run.js'],
    needs: ['go'],
    parallel: true,
    proves: 'the same calls leave the same traces as in Go etcd',
  },
  {
    name: 'deploy',
    args: ['tests/e2e/deploy/run.js'],
    needs: ['npm', 'python3'],
    proves: 'members start and form clusters as the files for systemd and Compose say',
  },
  {
    name: 'installs',
    args: nodeTest('tests/e2e/install.test.js'),
    env: { TEST_ALL_INSTALLS: '1' },
    needs: ['npm', 'git'],
    parallel: true,
    proves: "`npm pack` and a git URL give the same working package as the README's commands",
  },
  {
    name: 'packages',
    args: oneByOne('tests/e2e/packages/tour/run.js', 'tests/e2e/packages/runtimes.test.js'),
    needs: ['npm'],
    proves: 'the packages install into an empty project, and work without a warning on Node 20 to 26, Bun and Deno',
  },
  {
    name: 'examples',
    args: oneByOne('tests/e2e/packages/manual.test.js', 'tests/e2e/packages/using.test.js'),
    needs: ['npm'],
    proves: "the manual's TypeScript compiles under strict against the packages, and prints what it says on Node 20",
  },
  {
    name: 'documents',
    args: [...nodeTest('tests/e2e/documents/tutorials.test.js'), 'tests/e2e/documents/new-ca.test.js'],
    needs: ['openssl', 'curl'],
    proves: 'the tutorials work as they are printed, and so does the change of a CA',
  },
  {
    name: 'logs',
    args: ['tests/differential/logs/run.js'],
    needs: ['go', 'etcdctl'],
    parallel: true,
    proves: 'flags for logs have the same effect as on Go etcd, and important lines the same fields',
  },
  {
    name: 'diagnosis',
    args: [
      '--test-concurrency=1',
      ...nodeTest('tests/e2e/diagnosis/doctor.test.js'),
      'tests/e2e/diagnosis/reaching.test.js',
      'tests/e2e/diagnosis/no-quorum.test.js',
      'tests/e2e/diagnosis/secured-dashboard.test.js',
    ],
    needs: ['go', 'chromium', 'openssl', 'certutil', 'pk12util', 'jq'],
    proves:
      'doctor finds expiring certificates, and the dashboard works without a quorum and with a client certificate',
  },
  {
    name: 'kubernetes-objects',
    args: nodeTest('tests/e2e/kubernetes/objects.test.js'),
    needs: ['go', 'micromamba', 'chromium'],
    proves: 'what a real kube-apiserver stores is shown as kubectl shows it, and Secrets only on demand',
  },
  {
    name: 'dashboard-replicas',
    args: nodeTest('tests/browser/replicas.test.js'),
    needs: ['chromium'],
    proves: 'the dashboard names a read replica, and does not offer to promote it',
  },
  {
    name: 'site',
    args: nodeTest('tests/browser/site.test.js'),
    needs: ['npm', 'chromium'],
    proves: "the manual's site builds, and its links, search and dark mode work, also on a phone",
  },
  {
    name: 'dashboard-layout',
    args: nodeTest('tests/browser/hard-data.test.js'),
    needs: ['chromium'],
    proves: 'no text overlaps or overflows with long names, seven members and Chinese, also on a phone',
  },
  {
    name: 'dashboard',
    args: ['tests/browser/dashboard/run.js'],
    needs: ['chromium'],
    proves: 'the dashboard works in a browser, and no page, key or value can use it against its user',
  },
  {
    name: 'crash',
    args: ['tests/chaos/crash/run.js'],
    needs: [],
    parallel: true,
    proves: 'kill -9 loses no acknowledged write',
  },
  {
    name: 'failures',
    args: ['tests/chaos/failures/run.js'],
    needs: [],
    proves: 'killing, pausing and isolating members loses no write and causes no stale read',
  },
  {
    name: 'mixed',
    args: ['tests/chaos/mixed/run.js'],
    needs: ['go'],
    proves: 'Go and Quorate members share a cluster, whichever leads, falls behind, joins or leaves',
  },
  {
    name: 'metrics',
    args: ['tests/differential/metrics/run.js'],
    needs: ['go'],
    proves: 'metrics have the names, types, labels and buckets of Go etcd, and Go reads our profiles',
  },
  {
    name: 'alerts',
    args: ['tests/differential/metrics/alerts.js'],
    needs: ['promtool', 'prometheus', 'prlimit'],
    proves: 'each alert fires when a cluster has its trouble, and the dashboard has all its metrics',
  },
  {
    name: 'tls',
    args: nodeTest('tests/differential/tls/run.js'),
    needs: ['go', 'java', 'javac', 'python3', 'openssl'],
    proves: 'the same clients are accepted over TLS as by Go, and both kinds form a cluster over mutual TLS',
  },
  {
    name: 'bad-peers',
    args: ['tests/differential/badpeers/run.js'],
    needs: ['go'],
    proves: 'invalid input from peers is rejected as by Go, and does no damage',
  },
  {
    name: 'client-api',
    args: ['tests/e2e/client/api.js'],
    needs: ['go'],
    proves: 'our client works with a Go etcd, and shares locks and elections with Go programs',
  },
  {
    name: 'client-cluster',
    args: ['tests/e2e/client/cluster.js'],
    needs: ['go'],
    proves: 'while members of either kind fail, our client loses no write, repeats none, and its reads succeed',
  },
  {
    name: 'services',
    args: ['tests/e2e/services/run.js'],
    needs: ['go', 'npm'],
    proves: 'Go programs and ours find the same services, and no task or message is lost when workers and members fail',
  },
  {
    name: 'recipes',
    args: ['tests/e2e/recipes/run.js'],
    needs: ['go'],
    proves: 'Go programs and ours share locks, queues and barriers, and all recipes work with users and TLS',
  },
  {
    name: 'client-faults',
    args: ['tests/e2e/client/faults.js'],
    needs: ['go'],
    proves: 'whatever happens to members, watches are exact, and nobody believes in a lock that has ended',
  },
];
