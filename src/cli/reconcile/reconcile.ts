/** `quoratectl reconcile`: the Helm chart's hooks. They cannot be scripts, because the image has no shell. */
import type { Command } from '../command-tree.js';
import { groups } from '../ctl/groups.js';
import { inSession } from '../ctl/session.js';
import { bool, duration, text, uint } from '../flags.js';

const sharedFlags = [
  text('root-password-file', 'Log in as root with the password in this file, if auth is enabled'),
  duration('timeout', 'How long to retry while the cluster is unavailable', '4m0s'),
];

const membersCommand: Command = {
  use: 'members <statefulset>',
  short: 'Removes the members left over after a Kubernetes StatefulSet is scaled down',
  long: `Removes the members left over after a Kubernetes StatefulSet is scaled down.

It runs in a pod of the same namespace, whose service account can read the StatefulSet's scale.
Pods are recognized by the first label of their peer host, and other members are left alone. If the StatefulSet has no pods, no member is removed, except with --read-replicas.`,
  isExtension: true,
  flags: [
    bool('if-leaving', 'Remove members only if a scale-down removes this pod; otherwise wait until it can stop safely'),
    bool('read-replicas', 'The StatefulSet runs read replicas, so scaling it to zero removes them all'),
    ...sharedFlags,
  ],
  run: inSession(async (session) => (await import('./members.js')).reconcileMembers(session)),
};

const checkCommand: Command = {
  use: 'check <statefulset>',
  short: 'Fails if a rollout of a Kubernetes StatefulSet would break the quorum',
  long: `Fails if a rollout of a Kubernetes StatefulSet would break the quorum.

It runs in a pod of the same namespace, whose service account can read the StatefulSet, its scale, pods and ConfigMap.`,
  isExtension: true,
  flags: [
    uint('replicas', 'The number of replicas after the rollout (default: unchanged)'),
    text('restored-to', "Also fail if the StatefulSet's ConfigMap does not record this restore"),
  ],
  run: inSession(async (session) => (await import('./rollout.js')).checkRollout(session)),
};

const usersCommand: Command = {
  use: 'users <file>',
  short: 'Creates root and the roles and users listed in a file, and enables auth',
  long: `Creates root and the roles and users listed in a JSON file, and enables auth:

  { "roles": [{ "name": "app", "permissions": [{ "access": "readwrite", "prefix": "/app/" }] }],
    "users": [{ "name": "app", "roles": ["app"], "passwordFile": "app.password" }] }

Afterwards, they have exactly these permissions, roles and passwords. Other roles and users are left alone.`,
  isExtension: true,
  flags: sharedFlags,
  run: inSession(async (session) => (await import('./users.js')).reconcileUsers(session)),
};

export const reconcileCommand: Command = {
  use: 'reconcile <subcommand>',
  short: 'Reconciles members and users with a deployment',
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  commands: [checkCommand, membersCommand, usersCommand],
};
