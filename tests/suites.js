// @ts-check
/**
 * The suites: everything that `.ci/run` leaves out. A suite covers one subject, with scripts that exit with an error on a
 * failure. A subject has several suites only if they differ in `release`, `alone` or the tools that they need.
 *
 * @typedef {object} Suite
 * @property {string} name
 * @property {string[][]} commands The arguments of Node for each script. They run in order, also after one has failed. The
 *   runner replaces `{seed}` with a fresh seed.
 * @property {string[]} needs Programs that must be on the PATH.
 * @property {string} proves
 * @property {true | 'short'} [release] `npm run test:release` runs it, or its short form (`selection/short-suites.ts`).
 * @property {Suite} [whole] The suite of which this is the short form.
 * @property {'time' | 'ports' | 'files'} [alone] Why it cannot share the machine: a verdict depends on time, it listens on
 *   fixed ports, or it builds into a folder that other suites use too.
 * @property {Record<string, string>} [env] `{seed}` is replaced here too.
 */

/** @param {string} file */
const nodeTest = (file) => ['--test', '--test-reporter=spec', file];
/** @param {...string} files */
const oneByOne = (...files) => ['--test', '--test-concurrency=1', '--test-reporter=spec', ...files];

const clusterTools = ['go', 'micromamba', 'unshare', 'nsenter', 'ip', 'mount', 'curl', 'pgrep'];
const releaseTools = ['npm', 'patchelf', 'rpm', 'umoci'];
const artifactTools = [
  ...clusterTools,
  ...releaseTools,
  'debootstrap',
  'skopeo',
  'systemd-analyze',
  'groff',
  'chromium',
];
const helmTools = ['go', 'git', 'micromamba', 'unshare', 'nsenter', 'chroot', 'ip', 'mount'];
// dmsetup brings a library that the engine needs.
const dockerTools = ['npm', 'patchelf', 'rpm', 'micromamba', 'unshare', 'ip', 'mount', 'iptables', 'dmsetup'];
const vmTools = [...releaseTools, 'go', 'unshare', 'ip', 'debootstrap', 'mkfs.ext4', 'qemu-system-x86_64', 'qemu-img'];

const matrixTools = [
  'go',
  'unshare',
  'mount',
  'ip',
  'tc',
  'nft',
  'setpriv',
  'prlimit',
  'fsfreeze',
  'mkfs.ext4',
  'faketime',
];

/** @type {Suite} The release check begins with it. It is a shell script, and installs what it needs. */
export const gate = {
  name: 'gate',
  commands: [['.ci/run']],
  needs: [],
  release: true,
  alone: 'files',
  proves: '`.ci/run` passes',
};

/** @type {Suite[]} */
export const suites = [
  // Simulations and unit tests
  {
    name: 'simulator',
    commands: [
      ['tools/sim.js', 'cluster', '--seed', '{seed}', '--seeds', '260'],
      ['tools/sim.js', '--seed', '{seed}', '--seeds', '200'],
      ['tools/sim-snapshots.js', '--seed', '{seed}', '--seeds', '200'],
      ['tools/sim-forced.js', '--seed', '{seed}', '--seeds', '100'],
      ['tools/sim-mistakes.js', '--seed', '{seed}', '--seeds', '200'],
      ['tools/sim.js', 'cluster', '--damage', '--seconds', '6', '--seed', '{seed}', '--seeds', '150'],
    ],
    needs: [],
    release: 'short',
    proves: "simulated members keep every rule through power failures, damage, snapshots and operators' mistakes",
  },
  {
    name: 'simulator-transit',
    commands: [['tools/sim-transit.js', '--seed', '{seed}', '--seeds', '40']],
    needs: [],
    proves: 'a small budget for bytes in transit keeps its contract in 40 runs',
  },
  {
    name: 'simulator-applications',
    commands: [['tools/sim-applications.js', '--seed', '{seed}', '--seeds', '300']],
    needs: [],
    release: 'short',
    proves: 'the client, the recipes and the proxy keep their properties in 300 runs',
  },
  {
    name: 'long',
    commands: [['tools/test.js', '--long']],
    needs: ['git'],
    release: 'short',
    alone: 'time',
    proves: 'the unit tests that take too long for the gate pass',
  },
  {
    name: 'go',
    commands: [nodeTest('tests/go/go.test.js')],
    needs: ['go'],
    proves: 'the Go programs pass go vet, and the harness builds and starts etcd 3.4 to 3.7',
  },

  // The same input to Quorate and to Go etcd
  {
    name: 'twin',
    commands: [
      nodeTest('tests/differential/twin.test.js'),
      nodeTest('tests/differential/corners.test.js'),
      nodeTest('tests/differential/watch-framing.test.js'),
      nodeTest('tests/differential/encodings.test.js'),
    ],
    env: { TWIN_GENERATORS: 'all' },
    needs: ['go'],
    release: 'short',
    proves:
      'every response equals that of Go etcd: to any request in any encoding, for every caller, in watch frames, and across restarts',
  },
  {
    name: 'grpc',
    commands: [['tests/differential/grpc/run.js'], ['tests/e2e/h2spec/run.js']],
    needs: ['go'],
    proves:
      'HTTP/2 passes h2spec in strict mode, and calls and hand-written frames have the same outcome as on a Go server',
  },
  {
    name: 'gateway',
    commands: [['tests/differential/gateway/run.js']],
    needs: ['go', 'python3', 'curl'],
    release: true,
    proves: 'the JSON gateway answers like that of Go etcd, also to real clients',
  },
  {
    name: 'v2',
    commands: [['tests/differential/v2/run.js'], ['tests/differential/ctl-v2/run.js']],
    needs: ['go', 'bash', 'curl', 'python3'],
    proves:
      'the v2 API and its quoratectl answer like etcd 3.4 and its etcdctl, also to python-etcd, and its recipes work as printed',
  },
  {
    name: 'ctl',
    commands: [['tests/differential/ctl/run.js']],
    needs: ['go'],
    release: true,
    proves: 'quoratectl prints and returns the same as etcdctl, whatever one types',
  },
  {
    name: 'endpoints',
    commands: [nodeTest('tests/differential/endpoints.test.js')],
    needs: ['go'],
    proves: 'quoratectl and the client connect by every spelling of an endpoint that etcdctl connects by',
  },
  {
    name: 'utl',
    commands: [['tests/differential/utl/run.js'], ['tests/differential/snapshot/run.js']],
    needs: ['go', 'etcdctl'],
    release: true,
    proves:
      "quorateutl prints what etcdutl does, each restores the other's snapshots, and a member moves to Quorate and back",
  },
  {
    name: 'wal',
    commands: [['tests/differential/wal/run.js']],
    needs: ['go'],
    proves: 'Go reads our log files, and we read its',
  },
  {
    name: 'raft',
    commands: [
      ['tests/differential/raft/twin.js'],
      ['tests/differential/raft/transcripts.js'],
      ['tests/differential/raft/codec.js'],
      ['tools/mutants.js', '--raft'],
    ],
    needs: ['go'],
    proves:
      "our raft decodes, steps and reproduces transcripts like Go's library, and each fault that is planted in it is caught",
  },
  {
    name: 'peers',
    commands: [nodeTest('tests/differential/peers/run.js'), ['tests/differential/badpeers/run.js']],
    needs: ['go'],
    release: true,
    proves:
      "messages and snapshots cross to etcd's rafthttp and back, and invalid input from peers is rejected as by Go",
  },
  {
    name: 'members',
    commands: [['tests/differential/members/run.js']],
    needs: ['go'],
    release: true,
    proves: 'membership changes get the same responses as from three Go members',
  },
  {
    name: 'auth',
    commands: [['tests/differential/auth/run.js']],
    needs: ['go'],
    release: true,
    proves: 'Go and Quorate members agree on users and permissions, whichever leads, joins or is restored',
  },
  {
    name: 'leases',
    commands: [['tests/differential/leases/run.js']],
    needs: ['go'],
    release: true,
    proves: 'leases work on every member of clusters of both kinds, and members agree on leases and hashes',
  },
  {
    name: 'discovery',
    commands: [nodeTest('tests/differential/discovery/run.js')],
    needs: ['go'],
    proves: 'Go and Quorate members find each other through tokens and DNS, and fail for the same reasons',
  },
  {
    name: 'configuration',
    commands: [['tests/differential/configuration/isolated.js']],
    needs: ['go', 'unshare', 'ip'],
    release: true,
    proves: 'flags, variables and configuration files are accepted, refused and understood as by Go etcd',
  },
  {
    name: 'options',
    commands: [nodeTest('tests/differential/old-options.test.js'), ['tests/differential/logs/run.js']],
    needs: ['go', 'etcdctl'],
    proves: 'the options of etcd 3.4 to 3.6 are accepted, and those for logs have the same effect as on Go etcd',
  },
  {
    name: 'tls',
    commands: [nodeTest('tests/differential/tls/run.js')],
    needs: ['go', 'java', 'javac', 'python3', 'openssl'],
    proves: 'the same clients are accepted over TLS as by Go, and both kinds form a cluster over mutual TLS',
  },
  {
    name: 'certificates',
    commands: [nodeTest('tests/differential/certificates.test.js'), nodeTest('tests/e2e/certificates.test.js')],
    needs: ['go'],
    release: true,
    proves: 'generated chains get the verdicts and alerts of Go, on each TLS side of members, proxies and clients',
  },
  {
    name: 'proxy',
    commands: [['tests/differential/proxy/isolated.js']],
    needs: ['go', 'etcdctl', 'unshare', 'ip', 'mount'],
    proves: 'gateway and proxy forward like those of Go etcd, but never to themselves or to strangers',
  },
  {
    name: 'grpc-proxy',
    commands: [oneByOne('tests/differential/grpc-proxy/run.js', 'tests/e2e/grpc-proxy.test.js')],
    needs: ['go', 'python3', 'etcdctl'],
    release: true,
    proves:
      'clients use our gRPC proxy like a member, also through hangs, restarts and restores, and it merges their watches',
  },
  {
    name: 'metrics',
    commands: [['tests/differential/metrics/run.js']],
    needs: ['go'],
    proves: 'metrics have the names, types, labels and buckets of Go etcd, and Go reads our profiles',
  },
  {
    name: 'tracing',
    commands: [['tests/differential/tracing/run.js']],
    needs: ['go'],
    proves: 'the same calls leave the same traces as in Go etcd',
  },
  {
    name: 'etcd-e2e',
    commands: [['tests/differential/etcd-suites/run.js', 'e2e']],
    needs: ['go', 'unshare', 'ip', 'curl'],
    alone: 'time',
    proves: "etcd's own tests/e2e pass with our programs, apart from the documented differences",
  },
  {
    name: 'etcd-common',
    commands: [['tests/differential/etcd-suites/run.js', 'common']],
    needs: ['go', 'unshare', 'ip'],
    alone: 'time',
    proves: "etcd's own tests/common pass with our programs, also in clusters with etcd 3.6",
  },

  // Kills, partitions, damage and broken input
  {
    name: 'crash',
    commands: [['tests/chaos/crash/run.js']],
    needs: [],
    proves: 'kill -9 loses no acknowledged write',
  },
  {
    name: 'failpoints',
    commands: [nodeTest('tests/chaos/failpoints/under-load.test.js')],
    needs: ['go'],
    release: 'short',
    proves: 'a crash, an error or a sleep at each failpoint under load loses no write, read or event',
  },
  {
    name: 'robustness',
    commands: [['tests/chaos/failpoints/robustness.js', '-test.run=Regression']],
    needs: ['go', 'prlimit'],
    release: true,
    alone: 'time',
    proves: "the regression scenarios of etcd's own robustness suite pass, without a repair",
  },
  {
    name: 'robustness-rest',
    commands: [['tests/chaos/failpoints/robustness.js', '-test.skip=Regression']],
    needs: ['go', 'prlimit'],
    alone: 'time',
    proves: "the exploratory scenarios of etcd's own robustness suite pass, without a repair",
  },
  {
    name: 'mixed',
    commands: [['tests/chaos/mixed/run.js']],
    needs: ['go'],
    release: true,
    proves: 'Go and Quorate members share a cluster, whichever leads, falls behind, joins or leaves',
  },
  {
    name: 'soak',
    commands: [nodeTest('tests/chaos/soak.test.js')],
    needs: ['go'],
    release: 'short',
    alone: 'time',
    proves: 'a cluster loses nothing in a quarter of an hour of kills, partitions, damage, and wiped and full disks',
  },
  {
    name: 'matrix',
    commands: [['tests/chaos/matrix/run.js', 'common']],
    needs: matrixTools,
    release: 'short',
    alone: 'time',
    proves: 'under the commonest faults, users fare no worse than with Go etcd',
  },
  {
    name: 'matrix-rest',
    commands: [['tests/chaos/matrix/run.js', 'rare']],
    needs: matrixTools,
    alone: 'time',
    proves: 'under all other faults of the matrix, users fare no worse than with Go etcd',
  },
  {
    name: 'failover',
    commands: [nodeTest('tests/chaos/matrix/failover/cells.test.js')],
    needs: ['go', 'unshare', 'mount', 'python3', 'micromamba', 'haproxy'],
    alone: 'time',
    proves: 'a member that cannot serve is no worse than a stopped etcd for Patroni, JSON clients and load balancers',
  },
  {
    name: 'mistakes',
    commands: [['tests/chaos/mistakes/run.js']],
    needs: ['go'],
    release: 'short',
    proves: "operators' mistakes with volumes and restores lose no write, unless no member can know of the danger",
  },
  {
    name: 'damage',
    commands: [nodeTest('tests/chaos/damage.test.js'), nodeTest('tests/chaos/damage-repaired.test.js')],
    needs: [],
    proves: 'each damage to each file ends in the right data, a repair, or a refusal that names the file',
  },
  {
    name: 'repair',
    commands: [
      [
        ...nodeTest('tests/chaos/repair.test.js'),
        'tests/chaos/repair-embedded.test.js',
        'tests/chaos/repair-running.test.js',
        'tests/chaos/repair-harm.test.js',
      ],
    ],
    needs: ['go'],
    release: true,
    proves: 'damaged members repair themselves under load, also among Go members, or refuse by name',
  },
  {
    name: 'scrub',
    commands: [nodeTest('tests/chaos/scrub.test.js')],
    needs: ['go'],
    proves: 'damaged files and members that differ are found without a request, and healthy ones raise no alarm',
  },
  {
    name: 'full-disk',
    commands: [nodeTest('tests/e2e/full-disk.test.js')],
    needs: [],
    release: true,
    proves: 'on small file systems that fill up, members raise NOSPACE, and still delete, defragment and restart',
  },
  {
    name: 'stalled-disk',
    commands: [nodeTest('tests/e2e/stalled-disk.test.js')],
    needs: ['fsfreeze'],
    alone: 'time',
    proves: "while the leader's file system is frozen, another member takes over, and no write or lease is lost",
  },
  {
    name: 'fuzz',
    commands: [
      nodeTest('tests/chaos/fuzz/engine.test.js'),
      ['tests/chaos/fuzz/run.js', '--inputs', '100000', '--seed', '{seed}'],
    ],
    needs: [],
    release: 'short',
    proves:
      'each parser accepts or refuses 100,000 broken inputs in bounded time and memory, and the fuzzer finds planted errors',
  },

  // Heavy clients beside light ones
  {
    name: 'limits',
    commands: [
      [
        '--test',
        '--test-concurrency=1',
        '--test-reporter=spec',
        ...['refusals', 'slow-readers', 'native-packages', 'checksum-fallback', 'proxy-refusals'].map(
          (name) => `tests/e2e/limits/${name}.test.js`,
        ),
      ],
      ['tests/e2e/limits/floods/run.js'],
    ],
    needs: [],
    proves:
      'with 256 MiB of memory, input beyond a limit and every known flood get the right error, and other clients are served',
  },
  {
    name: 'costly-requests',
    commands: [nodeTest('tests/chaos/costly-requests.test.js')],
    needs: [],
    release: true,
    proves: 'no single request ends a member or a gRPC proxy of 256 MiB, or takes more than linear time',
  },
  {
    name: 'memory',
    commands: [
      oneByOne(
        'tests/e2e/limits/memory.test.js',
        'tests/e2e/limits/connections.test.js',
        'tests/e2e/limits/secure-uploads.test.ts',
      ),
    ],
    needs: ['go'],
    alone: 'time',
    proves: 'under a real limit of 256 MiB, members convert, start again, and serve or refuse each request',
  },
  {
    name: 'overload',
    commands: [
      nodeTest('tests/e2e/limits/overload.test.js'),
      ['tests/e2e/turns/overloads.js', 'fixed', '--servers', 'quorate'],
    ],
    needs: ['go', 'mkfs.ext4', 'mount', 'unshare', 'ip'],
    release: true,
    alone: 'time',
    proves:
      'ten times the load, or more bytes in flight than the memory limit, cost no member, leadership, lease or event',
  },
  {
    name: 'neighbors',
    commands: [nodeTest('tests/e2e/limits/neighbors.test.js')],
    needs: ['go', 'chrt'],
    alone: 'time',
    proves: 'beside five kinds of flood, also at 256 MiB, a quiet client gets no refusal and keeps its lease',
  },
  {
    name: 'turns',
    commands: [
      // A garbage collection can bring a turn close to 20 ms. A request that is not sliced takes hundreds.
      ['tests/e2e/turns/run.js', '--kinds', 'quorate', '--judge', '--turn-ms', '50'],
      ['tests/e2e/history/run.js'],
      nodeTest('tests/e2e/turns/mixed-loads.test.js'),
    ],
    needs: ['go'],
    alone: 'time',
    proves:
      'the most expensive requests, on a million keys or a long history, hold up no other client, and the benchmark of mixed loads works',
  },
  {
    name: 'renewals',
    commands: [nodeTest('tests/e2e/renewals.test.js')],
    needs: ['go'],
    alone: 'time',
    proves: '20,000 short leases stay alive through followers on a busy machine, or fewer if etcd loses some too',
  },
  {
    name: 'quotas-floods',
    commands: [nodeTest('tests/e2e/quota-leaks.test.js'), nodeTest('tests/e2e/kubernetes/quotas.test.js')],
    needs: ['go', 'micromamba'],
    alone: 'time',
    proves: 'a tenant that leaks, or a kube-apiserver that floods, is refused and costs its neighbor no request',
  },
  {
    name: 'cost',
    commands: [['bench/cost/run.js', '--check']],
    needs: ['valgrind', 'git'],
    proves: 'no scenario takes 2 % more instructions than in the last release, unless the reason is recorded',
  },

  // Features and procedures
  {
    name: 'catch-up',
    commands: [nodeTest('tests/e2e/catch-up.test.js')],
    needs: ['go'],
    release: true,
    proves: 'new, lagging and damaged members get compressed files, Go members a database, and new clusters no quota',
  },
  {
    name: 'replacement',
    commands: [nodeTest('tests/e2e/replacement.test.js')],
    needs: ['go'],
    proves: 'a member that has lost its disk replaces itself or is refused, and new clusters start in any order',
  },
  {
    name: 'replicas',
    commands: [nodeTest('tests/e2e/replicas/operations.test.js'), nodeTest('tests/e2e/replicas/history.test.js')],
    needs: ['go'],
    release: true,
    proves:
      'read replicas are added, repaired and promoted as the manual says, and their clients see one history under faults',
  },
  {
    name: 'replicas-distance',
    commands: [nodeTest('tests/e2e/replicas/distance.test.js')],
    needs: [],
    proves: 'the dashboard and the check before --force-new-cluster reach a distant member over TLS',
  },
  {
    name: 'preferred-leader',
    commands: [nodeTest('tests/e2e/preferred-leader.test.js')],
    needs: ['go'],
    proves: 'the leadership moves to the highest priority without a failed write, and never to a member of etcd',
  },
  {
    name: 'departures',
    commands: [oneByOne('tests/e2e/departures/cluster.test.js', 'tests/e2e/departures/limits.test.js')],
    needs: ['go', 'prlimit', 'unshare', 'mount'],
    alone: 'time',
    proves: 'what members do by themselves and etcd does not is run on both, and users gain from it',
  },
  {
    name: 'drain',
    commands: [
      oneByOne(...['rolling', 'http-clients', 'unhealthy', 'tools'].map((name) => `tests/e2e/drain/${name}.test.js`)),
    ],
    needs: ['go', 'npm', 'micromamba'],
    release: true,
    proves:
      'drains, restarts and a rebalance cost real clients no event, lease or lock, and kube-apiserver no new list',
  },
  {
    name: 'recovery',
    commands: [
      oneByOne(
        ...['snapshots', 'past-learners', 'paused-member', 'forced-start'].map(
          (name) => `tests/e2e/recovery/${name}.test.js`,
        ),
      ),
      nodeTest('tests/e2e/forced-cluster.test.js'),
    ],
    needs: ['go', 'git', 'mount'],
    release: true,
    proves:
      'restores and forced clusters give no stale snapshot, reused revision, mixed history or wrong membership, also with etcd',
  },
  {
    name: 'procedures',
    commands: [
      oneByOne(...['recovery', 'restore', 'members'].map((page) => `tests/e2e/procedures/${page}.test.js`)),
      nodeTest('tests/e2e/runbooks.test.js'),
    ],
    needs: ['go', 'git', 'npm'],
    proves:
      'the procedures for recovery, restores and membership work as the manual prints them, and wrong steps are reported',
  },
  {
    name: 'directories',
    commands: [nodeTest('tests/e2e/directories.test.js')],
    needs: ['go'],
    proves: 'mount points, links, shared volumes and full disks lose nothing',
  },
  {
    name: 'formats',
    commands: [nodeTest('tests/e2e/formats.test.js')],
    needs: ['go', 'git'],
    release: true,
    proves:
      'old data survives a killed migration, old and new files have the hashes of etcd, and nothing touches a format that it does not know',
  },
  {
    name: 'upgrade',
    commands: [
      oneByOne('tests/e2e/upgrade.test.js', 'tests/e2e/upgrade-entries.test.js', 'tests/e2e/write-history.test.js'),
    ],
    needs: ['go', 'git', 'npm'],
    release: 'short',
    proves:
      'a cluster with users, quotas and backups upgrades from the last release, and goes back by replacing its members',
  },
  {
    name: 'moving',
    commands: [
      oneByOne('tests/e2e/moving/matrix.test.js', 'tests/chaos/migrate/run.js'),
      nodeTest('tests/e2e/moving/check.test.js'),
      nodeTest('tests/e2e/moving/page.test.js'),
      nodeTest('tests/e2e/in-place.test.js'),
    ],
    needs: ['go'],
    proves:
      'clusters and directories of etcd 3.4 to 3.7 are checked, and move to Quorate and back as the manual says, also under load',
  },
  {
    name: 'quotas',
    commands: [nodeTest('tests/e2e/quotas.test.js')],
    needs: ['go', 'chromium'],
    release: true,
    proves: 'quotas follow their file beside a member of etcd, and show in du, doctor and the dashboard',
  },
  {
    name: 'guards',
    commands: [
      [
        ...nodeTest('tests/e2e/guards/cluster.test.js'),
        'tests/e2e/guards/programs.test.js',
        'tests/e2e/guards/compression.test.ts',
        'tests/e2e/guards/peer-port.test.js',
        'tests/e2e/guards/peer-changes.test.ts',
        'tests/e2e/guards/undialed-members.test.ts',
        'tests/e2e/guards/v2-root.test.js',
      ],
    ],
    needs: ['go'],
    release: true,
    proves:
      "certificates promote at followers, passwords work without a quorum, stored data and Raft's routes need a login or a member's proof through upgrades, moves and repairs, and no program shows a secret or opens a debugger",
  },
  {
    name: 'ways-in',
    commands: [nodeTest('tests/e2e/ways-in/endings.test.js'), nodeTest('tests/e2e/ways-in/pages.test.js')],
    needs: ['chromium'],
    proves:
      'over every protocol and proxy, a call that ends leaves only what it won, and other sites get in only by --cors',
  },
  {
    name: 'network',
    commands: [['tests/e2e/network/run.js']],
    needs: ['go', 'unshare', 'ip', 'mount'],
    proves: 'names, wildcard listeners and HTTP proxies work as in etcd, and a silent name delays nothing else',
  },
  {
    name: 'operators',
    commands: [
      oneByOne('tests/e2e/operators.test.js', 'tests/e2e/reconcile.test.js'),
      nodeTest('tests/e2e/usage.test.js'),
      nodeTest('tests/e2e/settings.test.ts'),
      nodeTest('tests/e2e/prompts.test.js'),
      nodeTest('tests/e2e/unattended.test.js'),
      nodeTest('tests/e2e/mirror.test.js'),
      nodeTest('tests/e2e/patterns.test.ts'),
      nodeTest('tests/e2e/etcd-proxy-cache.test.ts'),
    ],
    needs: ['go', 'script'],
    proves:
      "quoratectl's own commands and make-mirror work, also against etcd, in a terminal, and unattended through an outage",
  },
  {
    name: 'undo',
    commands: [nodeTest('tests/e2e/undo.test.ts')],
    needs: ['go', 'script'],
    proves:
      'the guide to undo works with TLS and users, and an undo works on etcd, and on 100,000 keys beside a writer',
  },
  {
    name: 'screens',
    commands: [['tests/differential/ctl/screens.js']],
    needs: ['script'],
    alone: 'time',
    proves: '`quoratectl top` says in a terminal what is wrong with a cluster, within seconds',
  },
  {
    name: 'diagnosis',
    commands: [
      [
        '--test-concurrency=1',
        ...nodeTest('tests/e2e/diagnosis/doctor.test.js'),
        'tests/e2e/diagnosis/reaching.test.js',
        'tests/e2e/diagnosis/no-quorum.test.js',
        'tests/e2e/diagnosis/starting.test.js',
        'tests/e2e/diagnosis/secured-dashboard.test.js',
      ],
    ],
    needs: ['go', 'chromium', 'openssl', 'certutil', 'pk12util', 'jq', 'faketime'],
    proves:
      'doctor finds expiring certificates, and the dashboard works without a quorum and with a client certificate',
  },
  {
    name: 'alerts',
    commands: [['tests/differential/metrics/alerts.js']],
    needs: ['promtool', 'prometheus', 'prlimit'],
    alone: 'time',
    proves: 'each alert fires when a cluster has its trouble, and the dashboard has all its metrics',
  },
  {
    name: 'backup',
    commands: [
      nodeTest('tests/e2e/backup/chains.test.js'),
      nodeTest('tests/e2e/backup/operations.test.js'),
      [
        ...nodeTest('tests/e2e/backup/restore.test.js'),
        'tests/e2e/backup/format.test.js',
        'tests/e2e/backup/mistakes.test.js',
      ],
      ['tools/sim-backups.js', '--first', '{seed}', '--seeds', '1500'],
    ],
    needs: ['go', 'git', 'npm', 'micromamba'],
    release: true,
    proves:
      'backups go on in mixed, partitioned and upgraded clusters, and every restore is exact or refused, also in 1,500 simulated runs',
  },
  {
    name: 'backup-stores',
    commands: [
      nodeTest('tests/e2e/backup/stores.test.js'),
      nodeTest('tests/e2e/backup/buckets.test.js'),
      nodeTest('tests/e2e/backup/credentials.test.js'),
    ],
    needs: ['micromamba', 'unshare', 'ip'],
    proves:
      'backups work on SeaweedFS and rclone, with Object Lock and strict policies, and with each source of AWS credentials',
  },
  {
    name: 'backup-faults',
    commands: [
      nodeTest('tests/e2e/backup/takeover.test.js'),
      nodeTest('tests/e2e/backup/repair.test.js'),
      nodeTest('tests/e2e/backup/hung-location.test.js'),
    ],
    needs: ['micromamba', 'unshare', 'mount', 'mkfifo'],
    proves:
      'backups stay whole through kills, outages of their store, full disks and repairs, and a hung folder delays no exit',
  },

  // Clients, recipes and applications
  {
    name: 'client',
    commands: [
      ['tests/e2e/client/api.js'],
      ['tests/e2e/client/cluster.js'],
      ['tests/e2e/client/faults.js'],
      nodeTest('tests/e2e/client/restore.test.js'),
    ],
    needs: ['go'],
    release: true,
    proves:
      'with Go etcd and Quorate, through failures and restores, our client loses no write or event, and trusts no ended lock',
  },
  {
    name: 'client-gaps',
    commands: [nodeTest('tests/e2e/client/gaps.test.js')],
    needs: ['go', 'git', 'npm', 'fsfreeze'],
    alone: 'time',
    proves: "one faulty member of either kind costs our client no lease, measured beside the last release's and Go's",
  },
  {
    name: 'recipes',
    commands: [['tests/e2e/recipes/run.js']],
    needs: ['go'],
    release: true,
    proves: 'Go programs and ours share locks, queues and barriers, and all recipes work with users and TLS',
  },
  {
    name: 'recipes-rest',
    commands: [
      nodeTest('tests/chaos/recipes-survive.test.js'),
      nodeTest('tests/e2e/recipes/released-queue.test.js'),
      ['tests/e2e/services/run.js'],
    ],
    needs: ['go', 'npm'],
    proves:
      "recipes outlast restores, expired tokens and failed workers, and share queues and services with Go's and the last release's",
  },
  {
    name: 'clients',
    commands: [['tests/e2e/clients/run.js']],
    needs: ['go', 'python3', 'etcdctl'],
    proves: 'real clients in four languages work',
  },
  {
    name: 'applications',
    commands: [['tests/e2e/applications.test.js'], nodeTest('tests/e2e/documents/patroni.test.js')],
    needs: ['micromamba', 'unshare', 'ip', 'python3', 'openssl'],
    proves: 'CoreDNS and Vault stay current through restarts and compactions, and the guide to Patroni works',
  },
  {
    name: 'kubernetes-objects',
    commands: [nodeTest('tests/e2e/kubernetes/objects.test.js')],
    needs: ['go', 'micromamba', 'chromium'],
    proves: 'what a real kube-apiserver stores is shown as kubectl shows it, and Secrets only on demand',
  },

  // The dashboard and the manual
  {
    name: 'dashboard',
    commands: [['tests/browser/dashboard/run.js']],
    needs: ['chromium', 'jq'],
    release: 'short',
    proves:
      "the dashboard's pages, dialogs and commands work in a browser, also on a phone, and nothing can use it against its user",
  },
  {
    name: 'dashboard-rest',
    commands: [
      nodeTest('tests/browser/changes.test.js'),
      nodeTest('tests/browser/printed-commands.test.js'),
      nodeTest('tests/browser/hard-data.test.js'),
      nodeTest('tests/browser/leaving.test.js'),
      nodeTest('tests/browser/replicas.test.js'),
      nodeTest('tests/browser/member-kinds.test.js'),
      nodeTest('tests/browser/admin-pages.test.js'),
      nodeTest('tests/browser/reports.test.ts'),
      nodeTest('tests/e2e/backup/dashboard.test.js'),
    ],
    needs: ['chromium', 'jq'],
    proves: "the dashboard's changes and printed commands do what they say, also with hard data, replicas and backups",
  },
  {
    name: 'dashboard-console',
    commands: [nodeTest('tests/browser/console.test.ts')],
    needs: ['chromium', 'bash'],
    proves:
      "the dashboard's console prints what quoratectl prints or says that it needs a shell, and keeps no password",
  },
  {
    name: 'dashboard-live',
    commands: [oneByOne('tests/browser/traffic.test.js', 'tests/browser/logins.test.js')],
    needs: ['chromium'],
    alone: 'time',
    proves: 'the dashboard stays true under traffic and restarts, and shows only what the present login may see',
  },
  {
    name: 'site',
    commands: [nodeTest('tests/browser/site.test.js')],
    needs: ['npm', 'chromium'],
    proves: "the manual's site builds, and its links, search and dark mode work, also on a phone",
  },
  {
    name: 'examples',
    commands: [oneByOne('tests/e2e/packages/manual.test.js', 'tests/e2e/packages/using.test.js')],
    needs: ['git', 'npm'],
    alone: 'ports',
    proves: "the manual's TypeScript compiles under strict against the packages, and prints what it says",
  },
  {
    name: 'documents',
    commands: [oneByOne(...['readme', 'tutorials', 'new-ca'].map((name) => `tests/e2e/documents/${name}.test.js`))],
    needs: ['git', 'npm', 'openssl', 'curl', 'zsh'],
    alone: 'ports',
    proves: "the READMEs' uses, the tutorials and the change of a CA work when they are pasted into a shell",
  },
  {
    name: 'languages',
    commands: [nodeTest('tests/e2e/documents/languages.test.js')],
    needs: ['go', 'python3', 'java', 'mvn', 'curl', 'jq', 'zsh'],
    proves: "the manual's examples in Go, Python, Java and curl work as they are printed",
  },

  // Packages and deployments
  {
    name: 'platform',
    commands: [nodeTest('tests/e2e/platforms/programs.test.js'), nodeTest('tests/e2e/platforms/locks.test.js')],
    needs: ['npm', 'python3', 'patchelf', 'unshare', 'mount'],
    proves:
      'locks, kills, snapshots, signals and the tools work on this system, and two containers never share a data directory',
  },
  {
    name: 'workflow',
    commands: [nodeTest('tests/e2e/platforms/workflow.test.js')],
    needs: ['micromamba'],
    proves: 'actionlint accepts the GitHub workflow, and Docker Compose its file',
  },
  {
    name: 'packages',
    commands: [
      oneByOne('tests/e2e/packages/tour/run.js', 'tests/e2e/packages/runtimes.test.js'),
      nodeTest('tests/e2e/packages/ecosystem.test.js'),
      nodeTest('tests/e2e/packages/opentelemetry.test.js'),
    ],
    needs: ['npm', 'go', 'git'],
    release: 'short',
    alone: 'files',
    proves: 'the packages work on Node, Bun and Deno, with common tools and OpenTelemetry',
  },
  {
    name: 'installs',
    commands: [nodeTest('tests/e2e/install.test.js')],
    env: { TEST_ALL_INSTALLS: '1' },
    needs: ['npm', 'git', 'zsh'],
    alone: 'files',
    proves: 'the packages install in every documented way, each from a fresh clone',
  },
  {
    name: 'archive',
    commands: [['tests/e2e/release/run.js', 'archive']],
    needs: artifactTools,
    release: true,
    alone: 'files',
    proves: 'the archive runs a member on a system without Node',
  },
  {
    name: 'release',
    commands: [['tests/e2e/release/run.js', 'copies', 'package', 'rpm', 'image', 'kubeadm', 'files']],
    needs: artifactTools,
    alone: 'files',
    proves:
      'the Debian package, the RPM and the image run a member without Node, also for kubeadm, and build reproducibly',
  },
  {
    name: 'publish',
    commands: [['tests/e2e/publish/run.js', 'publish'], nodeTest('tests/e2e/publish/names.test.js')],
    needs: [...clusterTools, ...dockerTools, 'debootstrap', 'skopeo'],
    alone: 'files',
    proves:
      'a release is published to real registries under our names or others, resumes after a failure, is never replaced, and installs',
  },
  {
    name: 'docker',
    commands: [['tests/e2e/publish/run.js', 'docker']],
    needs: dockerTools,
    alone: 'files',
    proves: "under a real Docker Engine, the manual's container works, and Compose's members survive the kill of one",
  },
  {
    name: 'deploy',
    commands: [['tests/e2e/deploy/run.js']],
    needs: ['npm', 'python3'],
    alone: 'ports',
    proves: 'members start and form clusters as the files for systemd and Compose say',
  },
  {
    name: 'deploy-access',
    commands: [nodeTest('tests/e2e/deploy/access.test.js')],
    needs: [],
    release: true,
    proves:
      "the TLS examples refuse users' certificates at the peer port, and settings that bypass permissions are reported",
  },
  {
    name: 'kubernetes',
    commands: [['tests/e2e/kubernetes/run.js']],
    needs: [...clusterTools, ...releaseTools],
    alone: 'files',
    proves: "kubeadm's control plane moves from etcd 3.5 and back as its page says, and no watcher misses an event",
  },
  {
    name: 'helm-chart',
    commands: [['tests/e2e/helm/run.js', 'chart']],
    needs: helmTools,
    release: true,
    proves: 'the chart refuses wrong values, and the server accepts the settings that it renders',
  },
  {
    name: 'helm-pods',
    commands: [['tests/e2e/helm/run.js', 'pods']],
    needs: helmTools,
    release: true,
    proves: "an API server accepts the chart, and its pods' commands survive restarts, scaling and a wiped volume",
  },
  {
    name: 'helm-rollouts',
    commands: [['tests/e2e/helm/run.js', 'rollouts']],
    needs: helmTools,
    alone: 'time',
    proves: 'the released chart upgrades to this one, and a rollout that broke a pod can be fixed or undone',
  },
  {
    name: 'helm-slow-api',
    commands: [['tests/e2e/helm/run.js', 'slow-api']],
    needs: helmTools,
    alone: 'time',
    proves: "the chart's hooks work with a slow API server",
  },
  {
    name: 'helm-takeover',
    commands: [['tests/e2e/helm/run.js', 'takeover']],
    needs: helmTools,
    alone: 'time',
    proves: 'the chart takes over a cluster of etcd, and hands it back',
  },
  {
    name: 'helm-newest',
    commands: [['tests/e2e/helm/run.js']],
    env: { KUBERNETES_VERSION: '1.34.3', HELM_VERSION: '3.19.0' },
    needs: helmTools,
    alone: 'time',
    proves: 'the suites of the chart pass with the newest Kubernetes that conda-forge has, and with Helm 3',
  },
  {
    name: 'vm-systemd',
    commands: [['tests/e2e/vm/run.js', 'systemd']],
    needs: vmTools,
    alone: 'files',
    proves: "under a real systemd, members move in from etcd's units and back, and the package upgrades",
  },
  {
    name: 'vm-kubeadm',
    commands: [['tests/e2e/vm/run.js', 'kubeadm']],
    needs: [...vmTools, 'micromamba'],
    alone: 'files',
    proves: "containerd runs the image, and a real kubelet runs kubeadm's pod through a migration and a renewal",
  },
  {
    name: 'vm-chart',
    commands: [['tests/e2e/vm/run.js', 'chart']],
    needs: [...vmTools, 'micromamba', 'dnsmasq'],
    alone: 'files',
    proves: 'a real kubelet runs the chart through an upgrade, a restore and a lost volume',
  },
  {
    name: 'vm-takeover',
    commands: [['tests/e2e/vm/run.js', 'takeover']],
    needs: [...vmTools, 'micromamba', 'dnsmasq'],
    alone: 'files',
    proves: 'under a real kubelet, three etcd members with TLS and users move to the chart and back',
  },
  {
    name: 'vm-overloads',
    commands: [['tests/e2e/vm/run.js', 'overloads']],
    needs: vmTools,
    alone: 'files',
    proves: 'under a real cgroup v2, more bytes in flight than the memory limit get no member killed',
  },
  ...['ext4', 'xfs', 'btrfs'].map((fileSystem) => ({
    name: `vm-power-${fileSystem}`,
    commands: [['tests/e2e/vm/run.js', 'power']],
    env: { POWER_FILE_SYSTEM: fileSystem },
    needs: vmTools,
    alone: /** @type {const} */ ('files'),
    proves: `34 power failures of a virtual machine lose no acknowledged write on ${fileSystem}`,
  })),
];
