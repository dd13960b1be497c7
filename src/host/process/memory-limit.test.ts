// Proves: the memory limit is found in both versions of control groups, inside and outside of containers.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { keepingLast, memoryLimitBytes, pageCacheBytes } from './memory-limit.js';

const machineBytes = 8_000_000_000;

function limitOf(groups: string, files: Readonly<Record<string, string>>, measure = memoryLimitBytes): number {
  const read = (path: string) => (path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')]);
  return measure((path) => read(path) ?? '', machineBytes);
}

test('version 2, in a container', () => {
  equal(limitOf('0::/\n', { 'memory.max': '268435456\n', 'memory.high': 'max\n' }), 268_435_456);
  equal(limitOf('0::/\n', { 'memory.max': '268435456\n', 'memory.high': '200000000\n' }), 200_000_000);
});

test('version 2, with a lower limit on a group above', () => {
  const files = { 'a.slice/memory.max': '500000000\n', 'a.slice/q.service/memory.max': '900000000\n' };
  equal(limitOf('0::/a.slice/q.service\n', { ...files, 'b.slice/memory.max': '1\n' }), 500_000_000);
});

test('version 1, on the host and in a container that sees only its own group', () => {
  const groups = '5:cpu,cpuacct:/other\n4:memory:/docker/1f2e\n0::/\n';
  equal(limitOf(groups, { 'memory/docker/1f2e/memory.limit_in_bytes': '300000000\n' }), 300_000_000);
  equal(limitOf(groups, { 'memory/memory.limit_in_bytes': '400000000\n' }), 400_000_000);
  equal(limitOf('4:cpu,memory:/a\n', { 'memory/a/memory.limit_in_bytes': '300000000\n' }), 300_000_000);
});

test('version 1, with a limit on a parent that the container does not see', () => {
  const stat = 'cache 4096\nhierarchical_memory_limit 268435456\nhierarchical_memsw_limit 1\n';
  const files = { 'memory/memory.limit_in_bytes': '9223372036854771712\n', 'memory/memory.stat': stat };
  equal(limitOf('4:memory:/task/container\n', files), 268_435_456);
});

test('without a limit, it is the memory of the machine', () => {
  equal(limitOf('0::/\n', { 'memory.max': 'max\n' }), machineBytes);
  equal(limitOf('4:memory:/\n', { 'memory/memory.limit_in_bytes': '9223372036854771712\n' }), machineBytes);
  equal(limitOf('', {}), machineBytes);
});

test('a failed read keeps the last limit, and a later one replaces it', () => {
  const files = new Map([
    ['/proc/self/cgroup', '0::/\n'],
    ['/sys/fs/cgroup/memory.max', '1000\n'],
  ]);
  const read = keepingLast((path) => files.get(path) ?? '');
  equal(memoryLimitBytes(read, machineBytes), 1000);
  files.clear();
  equal(memoryLimitBytes(read, machineBytes), 1000);
  files.set('/sys/fs/cgroup/memory.max', 'max\n');
  equal(memoryLimitBytes(read, machineBytes), machineBytes);
});

test('other processes reduce the page cache, under a shared limit and on the machine', () => {
  const v2 = {
    'a/memory.max': '2000\n',
    'a/memory.stat': 'anon 1500\nfile 400\nanon_thp 7\n',
    'a/q/memory.max': '1000\n',
    'a/q/memory.high': 'max\n',
    'a/q/memory.stat': 'anon 100\n',
  };
  equal(limitOf('0::/a/q\n', v2, pageCacheBytes), 500);
  const v1 = { 'memory/a/memory.limit_in_bytes': '2000\n', 'memory/a/memory.stat': 'rss 1\ntotal_rss 1700\n' };
  equal(limitOf('4:memory:/a/q\n', v1, pageCacheBytes), 300);
  equal(
    pageCacheBytes(() => '', 200),
    200,
  );
});
