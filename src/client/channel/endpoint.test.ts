// Proves: endpoints are understood in all forms in which users write them, and an invalid one is named.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { endpointsOf, portNamed } from './endpoint.js';

const urls = (input: string | readonly string[], isSecure = false) =>
  endpointsOf(input, isSecure).map(({ url }) => url);

test('URLs, addresses, and lists of them', () => {
  for (const [input, url] of [
    ['http://10.0.0.1:2379', 'http://10.0.0.1:2379'],
    ['https://etcd.example:2379/', 'https://etcd.example:2379'],
    ['HTTP://10.0.0.1:2379', 'http://10.0.0.1:2379'],
    ['Https://etcd.example', 'https://etcd.example:2379'],
    ['10.0.0.1:2379', 'http://10.0.0.1:2379'],
    ['localhost', 'http://localhost:2379'],
    ['https://etcd.example', 'https://etcd.example:2379'],
    ['https://etcd.example:443', 'https://etcd.example:443'],
    ['http://etcd.example:80', 'http://etcd.example:80'],
    ['etcd.example:80', 'http://etcd.example:80'],
    [':2379', 'http://127.0.0.1:2379'],
    ['[::1]:2379', 'http://[::1]:2379'],
    ['unix:///run/etcd.sock', 'unix:///run/etcd.sock'],
    ['unix:/run/etcd.sock', 'unix:///run/etcd.sock'],
    ['http://a:1/v3?b#c', 'http://a:1'],
    ['http://me@a:1', 'http://a:1'],
    ['"a:1"', 'http://a:1'],
    ['[10.0.0.1]:+1', 'http://10.0.0.1:1'],
    ['a:https', 'http://a:443'],
    ['[fe80::1%eth0]:1', 'http://[fe80::1%25eth0]:1'],
    ['unixs://etcd.sock', 'unixs://etcd.sock'],
  ] as const)
    deepEqual(urls(input), [url], input);
  deepEqual(urls('a:1, b:2,,a:1'), ['http://a:1', 'http://b:2']);
  deepEqual(urls(['a:1', 'http://b:2,c:3'], true), ['https://a:1', 'http://b:2', 'https://c:3']);
});

test('where to connect, and which name the certificate must have', () => {
  const [six, unix] = endpointsOf('https://[::1]:1,unixs:///run/etcd.example', false);
  deepEqual(six?.addr, { host: '::1', port: 1 });
  equal(six?.serverName, '::1');
  equal(six?.authority, '[::1]:1');
  deepEqual(unix?.addr, { path: '/run/etcd.example' });
  equal(unix?.serverName, 'etcd.example');
  equal(endpointsOf('unixs://127.0.0.1:0', false)[0]?.serverName, '127.0.0.1');
});

test('a port may have any name of a TCP service', () => {
  const services = 'etcd 1/udp\n# etcd 2/tcp\netcd-client\t2379/tcp  etcd # comment';
  deepEqual(
    ['etcd-client', 'ETCD', 'comment'].map((name) => portNamed(name, services)),
    ['2379', '2379', undefined],
  );
});

test('what is no endpoint', () => {
  for (const [input, message] of [
    ['', 'no endpoints were given'],
    ['tcp://a:1', 'invalid endpoint "tcp://a:1": its scheme must be http, https, unix or unixs'],
    ['a:b', 'invalid endpoint "a:b": it must have the form "host:port"'],
    ['me:secret@a:1', 'invalid endpoint "a:1": pass the user and password as separate options'],
    ['http://me:1/secret@a:1', 'invalid endpoint "a:1": pass the user and password as separate options'],
    ['a:1/v3', 'invalid endpoint "a:1/v3": it must not have a path'],
    ['http://me:secret@a:1', 'invalid endpoint "a:1": pass the user and password as separate options'],
  ] as const)
    throws(() => endpointsOf(input, false), { message });
});
