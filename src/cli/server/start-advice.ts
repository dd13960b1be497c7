/** Advice for a failed start. Errors are matched by their text, because they come from many layers and the OS. */

import { resolve } from 'node:path';

const troubleshooting = 'docs/how-to/recovery.md';

export const optionsAdvice =
  'correct the flag, variable or configuration file; --help lists the flags, and --check-config tests them';

/**
 * The first match wins. Errors that name members precede the keywords of TLS, which a name may contain. Permission errors
 * for ports and certificates precede those for the data directory.
 */
const adviceRules = (dataDir: string): readonly (readonly [cause: RegExp, whatToDo: string])[] => [
  [
    /address already in use/,
    'stop the program that uses this port, or choose other ports with --listen-client-urls and --listen-peer-urls',
  ],
  [
    /^listen (tcp|unix)/,
    'in the --listen-*-urls flags, use an address of this machine, and a port or socket that this user may open',
  ],
  [/is in use by|already locked/, 'stop the other server that uses this directory, or choose another --data-dir'],
  [
    /has already been bootstrapped/,
    `check --data-dir; if the data is lost and the other members have a quorum, start with --replace-lost-member; see ${troubleshooting}`,
  ],
  [
    /(still expects|expected) a member at its peer URL/,
    `check --data-dir; if the data is lost and the other members have a quorum, list all members in --initial-cluster, and start with --replace-lost-member; only if that cluster is gone or has removed this member, --allow-absent-members founds a new, empty one; see ${troubleshooting}`,
  ],
  [
    /its peers run cluster \w+ without it/,
    'check --initial-cluster; to join that cluster, run `quoratectl member add`, and start with the settings that it prints',
  ],
  [
    /no space left|quota exceeded/i,
    `free up space on the disk of ${dataDir}, and restart: no acknowledged write is lost`,
  ],
  [
    /EXDEV|cross-device/,
    `a folder in ${dataDir} cannot be renamed, as in a lower layer of overlayfs: copy the data directory to a volume`,
  ],
  [
    /cannot fetch cluster info/,
    'start the other members, and check that this machine can reach their URLs in --initial-cluster',
  ],
  [
    /error validating peerURLs/,
    'make --initial-cluster match the peer URLs of `quoratectl member list`; if this member is missing there, add it first',
  ],
  [
    /incompatible with current running cluster/,
    'start a version that matches the cluster, while the other members are running; see docs/how-to/upgrades.md',
  ],
  [
    /not authorized to change the cluster membership/,
    "set those flags, and start again; if only the v2 API has users, use v2's root; see docs/how-to/auth.md",
  ],
  [/permanently removed/, `move the data directory aside, and add the member again; see ${troubleshooting}`],
  [
    /^--replica cannot found/,
    'add it with `quoratectl member add --replica` and start it with the settings that the command prints, or leave out --replica',
  ],
  [/^discovery URL should not be set/, optionsAdvice],
  [
    /initial.cluster/,
    'list every member in --initial-cluster, this one with its --name and its --initial-advertise-peer-urls',
  ],
  [
    /too many learner|--max-learners|\d learners/,
    'promote or remove a learner, or raise --max-learners on all members',
  ],
  [
    /^(?!cannot access data directory).*(\btls\b|x509|cipher|cert-file|key-file|\.(crt|key|pem)\b)/is,
    "check the TLS flags, and that the server's user can read their files; see docs/how-to/tls.md",
  ],
  [/^(--[a-z-]+: |auth: |cannot bind both)/, optionsAdvice],
  [
    /permission denied|not permitted/i,
    `make the server's user the owner of all files in ${dataDir}; see ${troubleshooting}`,
  ],
  [/not a directory|read-only file system/i, 'set --data-dir and --wal-dir to directories that the server can write'],
];

export function startAdvice(error: string, dataDir: string, walDir = ''): string {
  const dirs = [dataDir, walDir].filter((dir) => dir !== '').flatMap((dir) => [resolve(dir), dir]);
  // A directory's name, such as `etcd-tls`, says nothing about the cause.
  const text = dirs.reduce((rest, dir) => rest.replaceAll(`${dir}/`, '/').replaceAll(` ${dir}:`, ' /:'), error);
  const found = adviceRules(dataDir).find(([cause]) => cause.test(text));
  return (
    found?.[1] ??
    `correct what the error names, and start again; --check-config tests the flags; see ${troubleshooting}`
  );
}
