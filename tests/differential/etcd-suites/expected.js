// @ts-check
/** The tests of etcd's suites that do not pass, and why. Names are those that `go test -v` prints. */

/** These connect to addresses outside the machine, so they never run. */
export const leftOut = ['TestEtcdPeerLocalAddr', 'TestCtlV3MemberAddAsLearnerWithOneMemberDown'];

/** In these, the third founder has a certificate that the other two reject, so it never responds to them. */
const withAbsentFounder = ['TestEtcdPeerCNAuth', 'TestEtcdPeerMultiCNAuth', 'TestEtcdPeerNameAuth'];

/** These fail by waiting for long, so they get a short time limit. */
export const hanging = ['TestAuthority', 'TestV2DeprecationNotYet', ...withAbsentFounder];

/**
 * These need a member to fall behind while its peer port is blocked. That happens only to a leader, also in etcd: a
 * follower goes on receiving through the connections that it has dialed. So the blocked member must win the first election.
 *
 * @type {Record<string, number>}
 */
export const firstLeaders = {
  TestRecoverSnapshotBackend: 0,
  TestSnapDBDirSyncErrorRecovery: 2,
  TestSnapDBReceiveCrashWindow: 2,
};

/** These judge a time that depends on free cores, so no other test runs beside them. */
export const alone = [
  'TestCtlV3Lock',
  'TestResumeCompactionOnTombstone',
  'TestCtlV3AuthFromKeyPerm',
  'TestCtlV3AuthCertCNWithWithConcurrentOperation',
  'TestEtcdHealthyWithTinySnapshotCatchupEntries',
  'TestWatchDelayForEvent',
  'TestWatchDelayForManualProgressNotification',
  'TestWatchDelayForPeriodicProgressNotification',
  // A founder that is slow to start joins with an empty log, and then cannot be the first leader.
  ...Object.keys(firstLeaders),
  // These stop a mirror and its destination at once. They report a leak unless the mirror has exited within 1 s.
  'TestCtlV3MakeMirror',
  'TestCtlV3MakeMirrorModifyDestPrefix',
  'TestCtlV3MakeMirrorNoDestPrefix',
  'TestCtlV3MakeMirrorWithWatchRev',
];

/** These test the members in a way that `quoratectl` cannot, so they get Go's `etcdctl`. */
export const withEtcdctl = [
  // They create a user with an empty password, which `quoratectl` rejects.
  'TestCtlV3AuthCertCN',
  'TestCtlV3AuthCertCNAndUsername',
  // The rest run many commands under a time limit, and `quoratectl` starts too slowly for that on two cores. As
  // expected failures, they would fail the suite on a faster machine.
  // Over 50 commands, each with a login, in 15 s. The suite `ctl` compares the same commands with those of etcdctl.
  'TestCtlV3AuthFromKeyPerm',
  'TestCtlV3AuthCertCNWithWithConcurrentOperation',
  'TestEtcdHealthyWithTinySnapshotCatchupEntries',
];

/**
 * @typedef {object} Difference
 * @property {string} documented Words from the line of `docs/reference/compatibility.md` that describes it.
 * @property {string[]} tests Each must fail. A name also covers the subtests below it.
 */

/** @type {Difference[]} */
export const differences = [
  {
    documented: 'an older etcd starts on the data directory after a downgrade',
    tests: [
      'TestDowngradeUpgradeClusterOf1',
      'TestDowngradeUpgradeClusterOf1WithSnapshot',
      'TestDowngradeUpgradeClusterOf3',
      'TestDowngradeUpgradeClusterOf3WithSnapshot',
      'TestDowngradeUpgrade2InClusterOf3',
      'TestDowngradeCancellationAfterDowngrading1InClusterOf3',
      'TestDowngradeCancellationAfterDowngrading2InClusterOf3',
    ],
  },
  {
    documented: 'a program opens `member/snap/db` with bbolt',
    tests: [
      'TestBreakConsistentIndexNewerThanSnapshot',
      'TestCompactHashCheckDetectCorruption',
      'TestCompactHashCheckDetectCorruptionWithFeatureGate',
      'TestEtcdCorruptHash',
      'TestEtctlutlMigrate',
      'TestForceNewCluster_BackendConsistentIndexAheadOfWAL',
      'TestForceNewCluster_MemberCount',
      'TestHTTPLivezReadyzHandler/corrupt',
      'TestPeriodicCheckDetectsCorruption',
    ],
  },
  { documented: 'a founder is absent', tests: withAbsentFounder },
  { documented: 'a batch of a compaction is slow', tests: ['TestReproduce19406'] },
  { documented: '`--snapshot-count` entries have been applied', tests: ['TestV2DeprecationSnapshotMatches'] },
  {
    documented: 'a defragmentation runs',
    tests: [
      'TestDefragNoSpace',
      'TestFailoverOnDefrag/defrag_blocks_one-third_of_requests_with_stopGRPCServiceOnDefrag_set_to_true_and_client_health_check_disabled',
      'TestFailoverOnDefrag/defrag_blocks_one-third_of_requests_with_StopGRPCServiceOnDefrag_feature_gate_set_to_true_and_client_health_check_disabled',
      'TestFailoverOnDefrag/defrag_blocks_one-third_of_requests_with_stopGRPCServiceOnDefrag_set_to_false',
      'TestFailoverOnDefrag/defrag_blocks_one-third_of_requests_with_StopGRPCServiceOnDefrag_feature_gate_set_to_false',
    ],
  },
  {
    documented: 'the last member of an older version leaves the cluster',
    tests: ['TestReleaseUpgrade', 'TestClusterUpgradeAfterPromotingMembers'],
  },
  { documented: 'The options of etcd 3.4 to 3.6', tests: ['TestV2DeprecationNotYet'] },
  {
    documented: 'an empty new password',
    tests: [
      'NoTLS',
      'PeerTLS_and_ClientTLS',
      'PeerAutoTLS_and_ClientAutoTLS',
      'MinorityLastVersion',
      'QuorumLastVersion',
    ].map((cluster) => `TestUserAdd_Simple/${cluster}/no_password_without_noPassword_set`),
  },
  { documented: '`GODEBUG` has no effect', tests: ['TestAuthority'] },
  { documented: 'Members lack `go_*`', tests: ['TestNoMetricsMissing'] },
  {
    documented: 'the disk of a sole voter stalls',
    tests: ['TestHTTPHealthHandler/raft_loop_deadlock', 'TestHTTPLivezReadyzHandler/raft_loop_deadlock'],
  },
  {
    documented: 'applying an entry hangs',
    tests: [
      'TestHTTPHealthHandler/overloaded_server_slow_apply',
      'TestHTTPLivezReadyzHandler/overloaded_server_slow_apply',
    ],
  },
];
