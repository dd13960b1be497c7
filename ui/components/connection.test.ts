// Proves: each command that the page shows names the member and the user, whatever text its keys contain.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { shellCommand } from '../../src/base/text/shell-word';
import type { Access } from '../../src/http/ui-api/views';
import { typedKey } from '../api/bytes';
import { type Connection, connectionOf, isOnThisMachine, withConnection, withoutConnection } from './connection';

const open: Access = { user: '', isRoot: true, login: 'none', readable: [], needsCertificate: false, servesGrpc: true };
const page = { origin: 'https://localhost:8443', pathname: '/ui/' };
const line = (command: string, connection: Connection) =>
  withConnection(command, connection)
    .map(({ text }) => text)
    .join('');

test('the flags follow from how the user has logged in', () => {
  const flags = (access: Partial<Access>, where = page) =>
    line('quoratectl get a', connectionOf({ ...open, ...access }, ['http://m1:2379'], where));
  equal(
    flags({ user: 'shop', login: 'certificate', needsCertificate: true }),
    'quoratectl --endpoints=https://localhost:8443 --cacert=ca.crt --cert=shop.crt --key=shop.key get a',
  );
  equal(
    flags({ user: 'a b', login: 'token', servesGrpc: false }),
    "quoratectl --endpoints=http://m1:2379 --user='a b' get a",
  );
  equal(flags({}, { ...page, pathname: '/etcd/ui/' }), 'quoratectl --endpoints=http://m1:2379 get a');
  equal(connectionOf(undefined, ['http://localhost:2379'], { ...page, pathname: '/etcd/ui/' }).endpoints, 'URL');
});

test('a local URL is trusted only on a page that came from one', () => {
  const trusts = (origin: string) => isOnThisMachine(['http://localhost:2379'], origin);
  equal(trusts('http://127.0.0.1:2379'), true);
  for (const origin of ['http://staging:2379', 'http://localhost:8080', 'http://localhost', ''])
    equal(trusts(origin), false, origin);
});

test('each program of a pipe gets them, and nothing in a key does', () => {
  const endpoints = { endpoints: 'E' };
  equal(
    line('quoratectl get a | quoratectl put --lease=$(quoratectl lease grant 5) b', endpoints),
    'quoratectl --endpoints=E get a | quoratectl --endpoints=E put --lease=$(quoratectl --endpoints=E lease grant 5) b',
  );
  for (const key of ["it's | quoratectl del", '\\x01 | quoratectl del', ' --endpoints', 'a  # b > c']) {
    const rest = shellCommand('get', typedKey(key));
    equal(line(`quoratectl ${rest}`, { ...endpoints, user: 'u' }), `quoratectl --endpoints=E --user=u ${rest}`);
  }
  equal(line('quoratectl defrag --endpoints F', endpoints), 'quoratectl defrag --endpoints F');
  equal(line('iostat -x 1', endpoints), 'iostat -x 1');
});

test('the password is read first if a command has its input or output redirected', () => {
  equal(
    line('quoratectl put a < value', { user: 'u' }),
    "(printf 'Password: ' >&2; IFS= read -rs ETCDCTL_PASSWORD; export ETCDCTL_PASSWORD; quoratectl --user=u put a < value)",
  );
});

test('the console drops the flags of this page from a pasted command, and no others', () => {
  const connection = { endpoints: 'E', user: 'u' };
  deepEqual(withoutConnection(['--endpoints=E', '--user=u', 'get', '--user=u'], connection), ['get', '--user=u']);
  deepEqual(withoutConnection(['--endpoints=E', '--user=root', 'get'], connection), ['--user=root', 'get']);
});
