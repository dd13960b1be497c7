// Proves: resolv.conf, hosts and nsswitch.conf mean what they mean to Go, also after a change, and addresses are dialled
// in a useful order.
import { deepEqual, equal } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Hosts, namesToTry, needsLibc, parseNsswitch, parseResolvConf } from './config.js';
import { inDialOrder } from './dial-order.js';
import { reloadingFile } from './system.js';

test('resolv.conf, as an editor on Windows saves it', () => {
  const lines = [
    '\ufeffnameserver 10.0.0.1 # first',
    '#nameserver 10.0.0.9',
    'nameserver name',
    'nameserver FE80::1%eth0',
  ];
  lines.push('nameserver\t10.0.0.3', 'nameserver 10.0.0.4', 'domain old', 'search a.test b.test. .');
  lines.push('options ndots:99 timeout:0', 'options attempts:3 rotate single-request-reopen');
  deepEqual(parseResolvConf(lines.join('\r\n'), 'me.own.test'), {
    servers: ['10.0.0.1:53', '[fe80::1%eth0]:53', '10.0.0.3:53'],
    search: ['a.test.', 'b.test.'],
    ...{ ndots: 15, timeoutMs: 1000, attempts: 3, rotates: true, isSingleRequest: true },
  });
});

test('no resolv.conf', () => {
  deepEqual(parseResolvConf('', 'me.own.test'), {
    servers: ['127.0.0.1:53', '[::1]:53'],
    search: ['own.test.'],
    ...{ ndots: 1, timeoutMs: 5000, attempts: 2, rotates: false, isSingleRequest: false },
  });
});

test('the search list', () => {
  const config = parseResolvConf('search x y\noptions ndots:2', '');
  deepEqual(namesToTry('a.b', config), ['a.b.x.', 'a.b.y.', 'a.b.']);
  deepEqual(namesToTry('_a.b.c', config), ['_a.b.c.', '_a.b.c.x.', '_a.b.c.y.']);
  deepEqual(namesToTry('a.', config), ['a.']);
  for (const name of ['', '127.1', 'a..b', '-a', 'a b', 'a'.repeat(64), 'a.'.repeat(128), 'a.onion.'])
    deepEqual(namesToTry(name, config), [], name);
});

test('the hosts file', () => {
  const hosts = new Hosts('\ufeff10.0.0.1\tOne.test one # two\r\n0::1 one.test.\r\nnonsense one\r\n# 10.0.0.2 one');
  deepEqual(hosts.addressesOf('ONE.TEST.'), ['10.0.0.1', '::1']);
  deepEqual([hosts.addressesOf('one'), hosts.addressesOf('two')], [['10.0.0.1'], []]);
  deepEqual(hosts.namesOf('::ffff:10.0.0.1'), ['One.test', 'one']);
});

test('nsswitch.conf', () => {
  const orders = {
    '': 'files,dns',
    '#hosts: dns\nhosts:\nnetworks: files': 'files,dns',
    'hosts: dns files': 'dns,files',
    'hosts: files # dns': 'files',
    'hosts: mdns4_minimal [NOTFOUND=return] files dns': 'files,dns',
    'hosts: resolve [!UNAVAIL=return] files': 'dns,files',
  };
  for (const [text, order] of Object.entries(orders)) equal(parseNsswitch(text).order.join(), order, text);
  const desktop = parseNsswitch('hosts: files mdns4_minimal dns myhostname');
  const known = ['printer.local', 'Me', 'a.localhost', 'a.test'].map((name) => needsLibc(desktop, name, 'me'));
  deepEqual(known, [true, true, true, false]);
});

test('a file is read again after it has changed', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'hosts');
  let [nowMs, parses] = [0, 0];
  const read = reloadingFile(
    path,
    (text) => `${++parses} ${text}`,
    () => nowMs,
  );
  const later = () => {
    nowMs += 1000;
    return read();
  };
  equal(read(), '1 ');
  writeFileSync(path, 'a');
  deepEqual([read(), later(), later()], ['1 ', '2 a', '2 a']);
  writeFileSync(path, 'bb');
  equal(later(), '3 bb');
  rmSync(path);
  equal(later(), '4 ');
});

test('the order of dialling', () => {
  const order = (addresses: string, own: string) => inDialOrder(addresses.split(' '), () => own.split(' ')).join(' ');
  equal(order('127.0.0.1 ::1', '127.0.0.1 ::1'), '::1 127.0.0.1');
  equal(order('127.0.0.1 ::1', '127.0.0.1'), '127.0.0.1');
  equal(order('10.0.0.1 2001:db8::1', '::1 10.0.0.2 fe80::2'), '10.0.0.1');
  equal(order('10.0.0.1 2001:db8::1', '10.0.0.2 2001:db8::2'), '2001:db8::1 10.0.0.1');
  equal(order('fd00::1 10.0.0.1', '10.0.0.2 fd00::2'), '10.0.0.1 fd00::1');
  equal(order('10.0.0.1 fd00::1', '127.0.0.1 fd00::2'), 'fd00::1');
});
