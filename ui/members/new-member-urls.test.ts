// Proves: a new member's URL is noticed if it is more open than the others'.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { defaultClientUrlOf, isMoreOpen, listenUrlOf } from './new-member-urls';

test('a URL needs a counterpart that is at least as open', () => {
  const urls = ['https://localhost:1', 'http://127.0.0.2:1', 'https://b:1', 'http://10.0.0.2:1'];
  const allowedBy = (...existing: string[]) => urls.map((url) => !isMoreOpen(url, existing));
  deepEqual(allowedBy('https://[::1]:1'), [true, false, false, false]);
  deepEqual(allowedBy('http://localhost:1', 'unix://a:1'), [true, true, false, false]);
  deepEqual(allowedBy('https://a:1'), [true, false, true, false]);
  deepEqual(allowedBy('http://127.0.0.1:1', 'https://a:1'), [true, true, true, false]);
  deepEqual(allowedBy('http://a:1'), [true, true, true, true]);
  for (const url of ['http://0.0.0.0:1', 'http://[::]:1', 'http://localhost.example:1', 'http://127.example:1'])
    equal(isMoreOpen(url, ['http://localhost:1']), true, url);
});

test('a unix socket is as closed as loopback', () => {
  for (const other of ['unix:///run/a.sock', 'http://localhost:1']) equal(isMoreOpen('unix://b:0', [other]), false);
  equal(isMoreOpen('http://10.0.0.2:1', ['unix:///run/a.sock']), true);
});

test('only a host name is replaced for listening', () => {
  const kept = ['http://10.0.0.2:2380', 'http://[fd00::2]:2380', 'http://localhost:2380'];
  deepEqual(kept.map(listenUrlOf), kept);
  equal(listenUrlOf('https://b.example:2380'), 'https://IP:2380');
});

test("the default client URL is on the peer's host, and never more open than the others'", () => {
  const defaultBeside = (...existing: string[]) => defaultClientUrlOf('http://10.0.0.2:2380', existing);
  equal(defaultBeside('http://10.0.0.1:2379'), 'http://10.0.0.2:2379');
  equal(defaultBeside('http://127.0.0.1:2379', 'https://a:2379'), 'https://10.0.0.2:2379');
  equal(defaultBeside('http://localhost:2379'), '');
  for (const peer of ['http://', 'http://127.0.0.1:2382', 'unix://b:0'])
    equal(defaultClientUrlOf(peer, ['http://a:1']), '');
});
