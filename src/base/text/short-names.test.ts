// Proves: shortened names fit their column, keep what tells them apart, and stay different.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../fixtures/seeds.js';
import { shortNames } from './short-names.js';
import { widthOf } from './text-width.js';

const onAws = (host: string) => `ip-10-0-${host}.eu-west-1.compute.internal`;

test('names lose what they share, and only if one is too long', () => {
  deepEqual(shortNames(['etcd-0', 'etcd-1'], 13), ['etcd-0', 'etcd-1']);
  deepEqual(shortNames(['12-31', '13-7'].map(onAws), 13), ['ip-10-0-12-31', 'ip-10-0-13-7']);
  deepEqual(shortNames(['12-31', '130-207'].map(onAws), 13), ['10-0-12-31', '10-0-130-207']);
  deepEqual(shortNames([onAws('12-31')], 13), ['ip-10-0-12-31']);
  deepEqual(shortNames(['production-payments-etcd-0', 'production-payments-etcd-1'], 13), ['etcd-0', 'etcd-1']);
  deepEqual(shortNames(['北京机房第一号生产节点甲', '北京机房第一号生产节点乙'], 13), ['号生产节点甲', '号生产节点乙']);
});

test('any names fit and stay different', () => {
  forSeeds(300, (random) => {
    const part = () => random.pick(['a', 'a', 'node', '-', '.', '节点', 'aaaaaaaaaaaa']);
    const names = Array.from(
      { length: 1 + random.below(7) },
      () => `n${Array.from({ length: random.below(9) }, part).join('')}`,
    );
    const short = shortNames(names, 13);
    ok(short.every((name) => name !== '' && widthOf(name) <= 13));
    equal(new Set(short).size >= new Set(names).size, true);
  });
});
