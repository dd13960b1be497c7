// Proves: no leftover of an environment file names a new directory, and a directory that holds data still opens.
import { equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startOf } from './server-config.js';

const start = (environment: Record<string, string>, entries: readonly string[], ...args: string[]) =>
  startOf({
    argv: ['quorate', ...args],
    environment,
    readFile: () => ({ ok: false, why: 'no file' }),
    listDirectory: () => entries,
    defaultHost: undefined,
    nodeVersion: '20.19.0',
  });

const patterns = [
  ...[
    '"X"',
    "'X'",
    '“X”',
    '"X"/',
    '"X"/etcd',
    'X"',
    'X\r',
    '"X"\r',
    'X\n',
    'X # data',
    'X\t#data',
    'X ; data',
    'X ',
    ' X',
  ],
  ...['X\u00a0', '\ufeffX', 'X;', 'X \\', '=X', 'X ETCD_NAME=a', 'X --name a', '$HOME/X', '$(DIR)/X', 'X/$NAME'],
];
const variables = {
  ETCD_DATA_DIR: '/srv/etcd',
  ETCD_WAL_DIR: '/srv/wal',
  ETCD_NAME: 'm1',
  ETCD_BACKUP_TO: '/srv/backups',
};

test('each leftover in each directory stops a first start, and only warns if there is data', () => {
  for (const [variable, value] of Object.entries(variables))
    for (const pattern of patterns) {
      const environment = { [variable]: pattern.replace('X', value) };
      const refused = start(environment, ['lost+found']);
      equal(refused.kind, 'refused', JSON.stringify(environment));
      match(JSON.stringify(refused), new RegExp(`from ${variable} contains `));
      const checked = start(environment, [], '--check-config');
      ok(checked.kind === 'print' && checked.exitCode === 1);
      const opened = start(environment, ['member', '0000000000000000-0000000000000000.wal']);
      equal(opened.kind, 'run', JSON.stringify(environment));
      match(JSON.stringify(opened), /suspicious name/);
    }
});

test('a flag is checked too, because a unit file passes variables on in flags', () => {
  equal(start({}, [], '--data-dir=/srv/etcd # data').kind, 'refused');
  equal(start({}, [], '--data-dir=~/etcd').kind, 'refused');
});

test('ordinary names start', () => {
  for (const dir of [
    "/home/o'brien/etcd",
    'C:\\Program Files (x86)\\etcd',
    '\\\\host\\c$\\etcd',
    'my data',
    '/srv/c#/数据',
    'a~1',
  ])
    equal(start({ ETCD_DATA_DIR: dir }, []).kind, 'run', dir);
  equal(start({ ETCD_DATA_DIR: '/srv/etcd', ETCD_NAME: '"m1"' }, []).kind, 'run');
});
