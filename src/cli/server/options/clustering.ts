/** Clustering options: members, discovery, and automatic compaction. */

import { memberDefaults } from '../../../member/config/options.js';
import { inFlagsOnly, none, option } from './option.js';
import { boolean, duration, int, oneOf, someOf, text, uniqueTexts, urls } from './value-types.js';

const discovery = (key: string) => `discovery-config.client.${key}`;

export const clustering = {
  advertisePeerUrls: option(
    'initial-advertise-peer-urls',
    ['http://localhost:2380'],
    urls,
    'Peer URLs that this member advertises to the rest of the cluster.',
  ),
  advertiseClientUrls: option(
    'advertise-client-urls',
    ['http://localhost:2379'],
    urls,
    'Client URLs that this member advertises to clients.',
  ),
  initialCluster: option(
    'initial-cluster',
    'default=http://localhost:2380',
    text,
    'Initial members, as name=url,name=url. By default only this member.',
  ),
  initialClusterState: option(
    'initial-cluster-state',
    'new',
    oneOf(['new', 'existing']),
    '"new" creates a cluster, "existing" joins one. Ignored if the member already has data.',
  ),
  initialClusterToken: option(
    'initial-cluster-token',
    'etcd-cluster',
    text,
    'Distinguishes clusters that were created with the same URLs.',
  ),
  allowAbsentMembers: option(
    'allow-absent-members',
    false,
    boolean,
    'Let a member without data start once a majority of the voters has responded, instead of waiting for all. If an absent member holds data of the cluster, acknowledged writes can be lost, so set it for one start only.',
  ),
  discoveryEndpoints: option(
    'discovery-endpoints',
    none,
    uniqueTexts,
    'Endpoints of the cluster that is used for discovery.',
    discovery('endpoints'),
  ),
  discoveryToken: option(
    'discovery-token',
    '',
    text,
    'Token under which the members of a new cluster register to find each other.',
    'discovery-config.token',
  ),
  discoveryDialTimeoutMs: option(
    'discovery-dial-timeout',
    2000,
    duration,
    'Timeout for connecting to the discovery cluster.',
    discovery('dial-timeout'),
  ),
  discoveryRequestTimeoutMs: option(
    'discovery-request-timeout',
    5000,
    duration,
    'Timeout for requests to the discovery cluster.',
    discovery('request-timeout'),
  ),
  discoveryKeepaliveTimeMs: option(
    'discovery-keepalive-time',
    2000,
    duration,
    'Minimum interval between pings to the discovery cluster. Values below 10s count as 10s.',
    discovery('keepalive-time'),
  ),
  discoveryKeepaliveTimeoutMs: option(
    'discovery-keepalive-timeout',
    6000,
    duration,
    'Timeout for a keepalive ping to the discovery cluster.',
    discovery('keepalive-timeout'),
  ),
  discoveryInsecureTransport: option(
    'discovery-insecure-transport',
    true,
    boolean,
    'Connect to the discovery cluster without TLS.',
    discovery('secure.insecure-transport'),
  ),
  discoveryInsecureSkipTlsVerify: option(
    'discovery-insecure-skip-tls-verify',
    false,
    boolean,
    "Do not verify the discovery cluster's certificate. For tests only.",
    discovery('secure.insecure-skip-tls-verify'),
  ),
  discoveryCert: option(
    'discovery-cert',
    '',
    text,
    'Client certificate for the discovery cluster.',
    discovery('secure.cert'),
  ),
  discoveryKey: option('discovery-key', '', text, 'Private key for --discovery-cert.', discovery('secure.key')),
  discoveryCacert: option(
    'discovery-cacert',
    '',
    text,
    'CA certificates for verifying the discovery cluster.',
    discovery('secure.cacert'),
  ),
  // In etcd, the server name and the auth token can be set only in the configuration file.
  discoveryServerName: option(
    'discovery-server-name',
    '',
    text,
    "Name that the discovery cluster's certificates must be valid for. By default the host of the endpoint.",
    discovery('secure.server-name'),
  ),
  discoveryUser: option(
    'discovery-user',
    '',
    text,
    'User for the discovery cluster: name or name:password.',
    discovery('auth.username'),
  ),
  discoveryPassword: option(
    'discovery-password',
    '',
    text,
    'Password for --discovery-user.',
    discovery('auth.password'),
  ),
  discoveryAuthToken: option(
    'discovery-auth-token',
    '',
    text,
    'Signed token (JWT) with which to authenticate to the discovery cluster, instead of a user and a password.',
    discovery('auth.token'),
  ),
  discovery: option('discovery', '', text, 'Discovery URL for bootstrapping a new cluster through the v2 API.'),
  discoveryProxy: option('discovery-proxy', '', text, 'HTTP proxy for the --discovery URL: http://host:port.'),
  discoveryFallback: option(
    'discovery-fallback',
    'exit',
    oneOf(['exit', 'proxy']),
    'What this process does if discovery finds that the cluster already has all its members: "exit" stops it, and "proxy" runs it as an HTTP proxy. If --discovery is set, the default is "proxy" instead of "exit".',
    inFlagsOnly,
  ),
  discoverySrv: option('discovery-srv', '', text, 'Domain whose SRV records name the initial members.'),
  discoverySrvName: option('discovery-srv-name', '', text, 'Suffix of the SRV service name to query.'),
  strictReconfigCheck: option(
    'strict-reconfig-check',
    memberDefaults.strictReconfigCheck,
    boolean,
    'Refuse membership changes that would lose the quorum.',
  ),
  preVote: option(
    'pre-vote',
    memberDefaults.preVote,
    boolean,
    'Check whether an election could be won before starting it, so that a returning member does not disrupt the leader.',
  ),
  autoCompactionRetention: option(
    'auto-compaction-retention',
    '0',
    text,
    'How much history automatic compaction keeps. In the mode "periodic", give a duration or a number of hours. In the mode "revision", give a number of revisions. 0 turns automatic compaction off.',
  ),
  autoCompactionMode: option(
    'auto-compaction-mode',
    'periodic',
    text,
    'Unit of --auto-compaction-retention: "periodic" (time) or "revision".',
  ),
  v2Deprecation: option(
    'v2-deprecation',
    'write-only',
    someOf(
      ['not-yet', 'write-only', 'write-only-skip-check', 'write-only-drop-data', 'gone'],
      'config.V2DeprecationEnum',
    ),
    'Accepted and ignored; "write-only" always applies. Deprecated.',
  ),
  learnersMax: option('max-learners', memberDefaults.learnersMax, int, 'Maximum number of learners in the cluster.'),
  readReplica: option(
    'replica',
    memberDefaults.readReplica,
    boolean,
    'Run this learner as a read replica, which serves clients as a follower does but has no vote. Every member needs a --max-learners of the number of replicas plus one.',
  ),
};
