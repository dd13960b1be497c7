/** Advice for a failed start. Errors are matched by their text, because they come from many layers and the OS. */

const troubleshooting = 'docs/how-to/recovery.md';

export const optionsAdvice =
  'correct the flag, variable or configuration file; --help lists the flags, and --check-config tests them';

/** The first match wins, so permission errors for ports and certificates precede those for the data directory. */
const rows = (dataDir: string): readonly (readonly [cause: RegExp, whatToDo: string])[] => [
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
    `check --data-dir; if the data is lost, start with --replace-lost-member; see ${troubleshooting}`,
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
    /\btls\b|x509|cipher|cert-file|key-file|\.(crt|key|pem)\b/i,
    "check the TLS flags, and that the server's user can read their files; see docs/how-to/tls.md",
  ],
  [/^(--[a-z-]+: |auth: |cannot bind both)/, optionsAdvice],
  [
    /permission denied|not permitted/i,
    `make the server's user the owner of all files in ${dataDir}; see ${troubleshooting}`,
  ],
  [/not a directory|read-only file system/i, 'set --data-dir and --wal-dir to directories that the server can write'],
  [
    /cannot fetch cluster info/,
    'start the other members, and check that this machine can reach their URLs in --initial-cluster',
  ],
  [
    /error validating peerURLs/,
    'add this member with `quoratectl member add`, and start it with the settings that the command prints',
  ],
  [
    /incompatible with current running cluster/,
    'start a version that matches the cluster, while the other members are running; see docs/how-to/upgrades.md',
  ],
  [/learner/, 'promote or remove a learner, or raise --max-learners on all members'],
  [/permanently removed/, `move the data directory aside, and add the member again; see ${troubleshooting}`],
  [
    /initial.cluster/,
    'list every member in --initial-cluster, this one with its --name and its --initial-advertise-peer-urls',
  ],
];

export function startAdvice(error: string, dataDir: string): string {
  const found = rows(dataDir).find(([cause]) => cause.test(error));
  return (
    found?.[1] ??
    `correct what the error names, and start again; --check-config tests the flags; see ${troubleshooting}`
  );
}
