// Proves: the executable of a release finds its program by its name, through links, and behind the image's entry point.
import { deepEqual, equal } from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { entryPointName, invocationOf, programNameOf } from './invocation.js';

test('the first known name along the links counts', () => {
  const links = new Map([
    [resolve('/bin/e'), '../opt/etcdctl'],
    [resolve('/opt/etcdctl'), 'quorate'],
    [resolve('/bin/loop'), 'loop'],
  ]);
  const named = (path: string) => programNameOf(resolve(path), (link) => links.get(link));
  equal(named('/bin/e'), 'etcdctl');
  equal(named('/opt/etcdutl'), 'etcdutl');
  equal(named('/opt/renamed'), 'quorate');
  equal(named('/opt/etcdctl-3.7'), 'etcdctl');
  equal(named('/bin/loop'), 'quorate');
});

test('the entry point runs a program that is named, and otherwise the server with the defaults of the image', () => {
  const entered = (...args: string[]) => Object.values(invocationOf(entryPointName, args));
  deepEqual(entered('/usr/local/bin/etcd', '--name', 'a'), ['etcd', ['--name', 'a'], false]);
  deepEqual(entered('etcdctl', 'get', 'etcd'), ['etcdctl', ['get', 'etcd'], false]);
  deepEqual(entered('--data-dir=/var/lib/etcd'), ['quorate', ['--data-dir=/var/lib/etcd'], true]);
  deepEqual(entered(), ['quorate', [], true]);
});

test('other names keep all their arguments', () => {
  deepEqual(invocationOf('etcdctl', ['etcd']), { name: 'etcdctl', args: ['etcd'], hasImageDefaults: false });
});
