/** The words for findings about certificates, the peer port and authentication. */
import type { Advice } from '../template.js';

const replaceCertificateSteps = [
  { text: 'Issue a new certificate and replace the file. The member reloads it without a restart.' },
] as const;
const replaceOwnSteps = [{ text: 'Get a new certificate and pass it with {flag}.' }] as const;

export const securityAdvice = {
  certificateExpired: {
    title: 'A certificate of {name} expired {agoSeconds} ago.',
    text: 'It is set by {flag}. New connections that depend on it are rejected.',
    steps: replaceCertificateSteps,
  },
  certificateExpires: {
    title: 'A certificate of {name} expires in {leftSeconds}.',
    text: 'It is set by {flag}. Once it expires, new connections that depend on it will be rejected.',
    steps: replaceCertificateSteps,
  },
  ownCertificateExpired: { title: 'Your certificate in {flag} expired {agoSeconds} ago.', steps: replaceOwnSteps },
  ownCertificateExpires: { title: 'Your certificate in {flag} expires in {leftSeconds}.', steps: replaceOwnSteps },
  peerCertificateRejected: {
    title: 'The peer certificate of {name} is rejected by {others}.',
    text: 'These members are running, but cannot connect to each other.',
    steps: [
      { text: 'Search their logs for "rejected connection on peer endpoint".' },
      {
        text: 'The certificate must cover the host in its peer URL, and be signed by a CA in their --peer-trusted-ca-file.',
      },
    ],
  },
  peerUnverified: {
    title: '{name} cannot verify {others} at the listed peer URLs.',
    text: 'In a cluster with users, a member rejects the peers that it cannot connect to.',
    steps: [
      { text: 'Let {name} connect to those URLs. If a member has moved, run quoratectl member update.' },
      {
        text: 'If a firewall prevents that, or a majority has moved, or all peers of {name} were replaced, restart {name} with --allow-unproven-peers. That opens its peer port to anyone: see docs/how-to/recovery.md.',
      },
    ],
  },
  unprovenPeersAllowed: {
    title: '{name} runs with --allow-unproven-peers.',
    text: 'Anyone who can connect to the peer port can read and change all data without a login.',
    steps: [
      { text: 'Once the members can reach each other at their listed peer URLs, restart without the flag.' },
      { text: 'Otherwise, close the port with a firewall or with certificates: see docs/how-to/tls.md.' },
    ],
  },
  memberSendsNoProofs: {
    title: 'The peer port of {name} is open, because a member does not prove who it is.',
    text: 'Anyone who can connect to the peer port can read and change all data without a login.',
    steps: [
      {
        text: 'Upgrade or remove the members that run etcd or an older release. An upgrade counts once the others have reached that member at its peer URL.',
      },
      { text: 'Otherwise, close the port with a firewall or with certificates: see docs/how-to/tls.md.' },
    ],
  },
  peerPortOpen: {
    title: "The peer port of {name} accepts clients' certificates.",
    text: 'Unless the cluster has users and all members prove who they are, any client with a certificate can read all data there.',
    steps: [
      {
        text: "If the peer URLs use http, first follow 'Enable TLS on a running cluster', because restarts alone would cost the quorum. Restart one member at a time with --peer-trusted-ca-file and the common names of all members' certificates in --peer-cert-allowed-cn, or give the members their own CA: see docs/how-to/tls.md.",
      },
      { text: 'With the Helm chart, set tls.peerCommonName. With the manifests, apply deploy/kubernetes/tls-closed.' },
    ],
  },
  onlyV2Auth: {
    title: 'Authentication is enabled for the v2 API, but not for v3.',
    text: 'Any client can use the v3 API, and fill the quota that both APIs share.',
    steps: [
      {
        text: "With the password of v2's root, create v3 users for root and for any v3 clients:",
        command: 'quoratectl --user root user add root',
      },
      { command: 'quoratectl --user root auth enable' },
    ],
  },
} as const satisfies Record<string, Advice>;
