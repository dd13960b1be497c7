// Proves: whoever reads the log or the debug pages sees how a program was started, but no password.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { isSecretName, redactArguments, withoutCredentials, withoutPassword } from './redact.js';

test('values of secret flags and passwords in URLs are hidden', () => {
  const argv = [
    'quorate',
    '--discovery-password=hunter2',
    '--discovery-user',
    'root:hunter2',
    '--name',
    'a',
    '--discovery-proxy=http://u:hunter2@proxy:3128',
    '--password',
    '-hunter2',
    '--initial-cluster=a=http://127.0.0.1:1',
  ];
  deepEqual(redactArguments(argv), [
    'quorate',
    '--discovery-password=***',
    '--discovery-user',
    '***',
    '--name',
    'a',
    '--discovery-proxy=http://u:***@proxy:3128',
    '--password',
    '***',
    '--initial-cluster=a=http://127.0.0.1:1',
  ]);
});

test('a password in a URL may have any character', () => {
  for (const password of ['a', 'a@b', 'a/b', 'a,b', 'a#b?', 'a:b', '1234', 'a"b']) {
    equal(withoutCredentials(`get "http://u:${password}@h:1/x": refused`), 'get "http://u:***@h:1/x": refused');
    equal(withoutPassword(`u:${password}@h:1`), 'u:***@h:1');
  }
  equal(withoutPassword('http://u:a b@h:1'), 'http://u:***@h:1');
  equal(withoutCredentials('https://token@h/x'), 'https://***@h/x');
  equal(withoutPassword('a=http://h:1,b=http://u:p@[::1]:2'), 'a=http://h:1,b=http://u:***@[::1]:2');
});

test('other texts stay', () => {
  for (const text of [
    'http://h:1/keys/a@b',
    'http://[::1]:1/a@b',
    'unix:///run/a@b',
    '/var/a@b',
    'a=http://h:1,b@c=http://h:2',
  ])
    equal(withoutPassword(text), text);
  equal(withoutCredentials('http://h:1 refused ada@example.org'), 'http://h:1 refused ada@example.org');
});

test('the tokens that admit a machine to a new cluster are secrets', () => {
  const tokens = [
    '--initial-cluster-token',
    'ETCD_INITIAL_CLUSTER_TOKEN',
    'discovery-token',
    '--discovery',
    'ETCD_DISCOVERY',
  ];
  deepEqual(tokens.filter(isSecretName), tokens);
  deepEqual(['--initial-cluster', '--discovery-srv', '--discovery-endpoints'].filter(isSecretName), []);
});

test('names of secrets', () => {
  const secret = ['ETCD_ROOT_PASSWORD', 'ETCD_DISCOVERY_AUTH_TOKEN', 'ETCDCTL_USER', '--auth-jwt-token', 'ETCD_PW'];
  deepEqual(secret.filter(isSecretName), secret);
  deepEqual(['ETCD_AUTH_TOKEN', '--auth-token', '--auth-token-ttl', '--key-file', '--name'].filter(isSecretName), []);
});
