// Proves: with the gate SetMemberLocalAddr, the member uses the first advertised address that peers can reach.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { defaultConfig } from '../options.js';
import { localAddressOf } from './local-address.js';

const chosen = (advertisePeerUrls: readonly string[], on = true) =>
  localAddressOf({ ...defaultConfig(), advertisePeerUrls, featureGates: { SetMemberLocalAddr: on } }, silentLogger);

test('loopback addresses and names do not count', () => {
  const unsuitable = ['http://127.0.0.1:1', 'http://[::1]:1', 'http://0.0.0.0:1', 'http://m1:1', 'unix://a'];
  equal(chosen(unsuitable), undefined);
  equal(chosen([...unsuitable, 'http://10.0.0.1:2380', 'http://10.0.0.2:2380']), '10.0.0.1');
  equal(chosen(['https://[fd00::1]:2380']), 'fd00::1');
});

test('without the gate, the system chooses', () => equal(chosen(['http://10.0.0.1:2380'], false), undefined));
