/** Cases that cover every flag, variable and file key, made from the table of options. */

import { backup } from '../../../dist/cli/server/options/backup.js';
import { recovery } from '../../../dist/cli/server/options/operation.js';
import { proxy } from '../../../dist/cli/server/options/proxy.js';
import { replacement } from '../../../dist/cli/server/options/replacement.js';
import { anyOption, environmentName, optionNames } from '../../../dist/cli/server/options.js';

/** Options that etcd does not have, or no more. */
const own = new Set([
  ...Object.keys({ ...backup, ...recovery, ...replacement, ...proxy }),
  'allowAbsentMembers',
  'discovery',
  'discoveryProxy',
  'reserveBytes',
  'memoryLimitBytes',
  'snapshotSendRateMegabytes',
  'auditLogPath',
  'quotasFile',
  'leaderPriority',
  'readReplica',
  'servesV2',
  'ui',
]);
/** Options that etcd takes from the file only. Here they are flags too. */
const onlyInFile = /^(discovery-(server-name|auth-token)|client-cert-allowed-cn)$/;
/** Options that etcd takes from flags and variables only. Here the file may have them too. */
const notInFile = /\.crl-file$|^raft-(read|write)-timeout$/;
/** The options that etcd has too, except where the log goes, because the log is what is compared. */
const options = optionNames
  .filter((name) => !own.has(name))
  .map(anyOption)
  .filter(({ flag }) => flag !== 'log-outputs');
const flagged = options.filter(({ flag }) => !onlyInFile.test(flag));

/** Texts for flags and variables, valid and not, by the Go type of the option. */
const integers = [
  '',
  '0',
  '7',
  '-1',
  '+1',
  '0x10',
  '010',
  '08',
  '1_000',
  '1e3',
  '1.5',
  ' 1',
  '99999999999999999999',
  'x',
];
const texts = {
  bool: ['', '1', 'T', 'yes', 'False', 'TRUE', 'tRUE'],
  int: integers,
  int64: integers,
  uint: integers,
  uint64: integers,
  uint32: [...integers, '4294967296'],
  'time.Duration': ['', '0', '1h2m3.5s', '-1s', '5', '1.5', '10x', '.5s', '1 s', '9999999h', '1us', 's'],
};
const otherTexts = ['', 'x', ',', 'http://127.0.0.1:1,http://127.0.0.1:1', 'http://[::1]:1/'];

/** Values for file keys, as YAML. */
const fileValues = ['5', '-1.5', '"x"', 'true', '[a, 1]', '{a: 1}', '~', '5k', '1e30'];

/** Takes `count` values of a list, starting at a different one for each option, so that all are used. */
const some = (list, count, seed) => Array.from({ length: count }, (_, i) => list[(seed * count + i) % list.length]);

/** Keeps a program with valid options from starting. */
const stopper = (flag) => (flag === 'heartbeat-interval' ? 'election-timeout' : 'heartbeat-interval');

/** Every flag gets two texts. Two of a kind have different ones. */
export function flagSweep() {
  return flagged.flatMap(({ flag, type }, i) =>
    some(texts[type.goType] ?? otherTexts, 2, i).map((text) => ({
      args: [`--${flag}=${text}`, `--${stopper(flag)}=0`],
    })),
  );
}

export function variableSweep() {
  return flagged.flatMap(({ flag, type }, i) =>
    some(texts[type.goType] ?? otherTexts, 1, i + 3).map((text) => ({
      env: { [environmentName(flag)]: text },
      args: [`--${stopper(flag)}=0`],
    })),
  );
}

export function fileSweep() {
  return options
    .filter(({ fileKey }) => fileKey !== undefined && !notInFile.test(fileKey))
    .flatMap(({ fileKey }, i) =>
      some(fileValues, 2, i).map((value) => {
        const path = fileKey.split('.');
        const nested = path.map((key) => `{${key}: `).join('') + value + '}'.repeat(path.length);
        const stop = `${stopper(fileKey)}: 0`;
        return { args: ['--config-file=f.yml'], files: { 'f.yml': `${nested.slice(1, -1)}\n${stop}\n` } };
      }),
    );
}
