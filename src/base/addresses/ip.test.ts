// Proves: addresses and the hosts of URLs are read, compared and printed as in Go.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { parsed, parseFailure } from '../text/go-text.js';
import { canonicalHost, isWildcard, parseIp, parseSubnet, subnetContains } from './ip.js';
import { parseMemberUrl, urlAddress, urlOf } from './urls.js';

test('each address has one printed form', () => {
  const printed = {
    '0:0:0:0:0:0:0:1': '::1',
    '::': '::',
    '1::': '1::',
    '2001:0DB8:0:0:1:0:0:1': '2001:db8::1:0:0:1',
    '1:0:0:2:0:0:0:3': '1:0:0:2::3',
    '1:2:3:4:5:6::8': '1:2:3:4:5:6:0:8',
    '10:0:0:20::': '10:0:0:20::',
    '::FFFF:A00:1': '10.0.0.1',
    '::ffff:10.0.0.1': '10.0.0.1',
    '::ffff:1:2:3': '::ffff:1:2:3',
    '::1.2.3.4': '::102:304',
    'FE80::1%Eth0': 'fe80::1%Eth0',
    'Example.com': 'Example.com',
  };
  for (const [text, form] of Object.entries(printed)) equal(canonicalHost(text), form, text);
});

test('what Go does not take for an address', () => {
  const texts = ['', '127.1', '010.0.0.1', '0x7f.0.0.1', '256.0.0.1', '1.2.3.4.', '1.2.3.4%lo', '[::1]', ' ::1', ':::'];
  texts.push('1::2::3', '1:2:3:4:5:6:7', '1:2:3:4::5:6:7:8', '12345::', '::1%', '1.2.3.4::', '::1.2.3', '::1\n');
  for (const text of texts) equal(parseIp(text), undefined, text);
});

test('wildcards', () => {
  for (const host of ['', '0.0.0.0', '::', '0::0', '::ffff:0.0.0.0']) ok(isWildcard(host), host);
  for (const host of ['0', '::1', '0.0.0.1', 'localhost']) ok(!isWildcard(host), host);
});

test('a subnet contains addresses of its own family', () => {
  const isIn = (subnet: string, address: string) => {
    const [net, ip] = [parseSubnet(subnet), parseIp(address)];
    return net && ip && subnetContains(net, ip);
  };
  deepEqual(
    [isIn('10.9.9.9/8', '::ffff:10.1.2.3'), isIn('fd00::/8', 'FDAB::1'), isIn('0.0.0.0/0', '9.9.9.9')],
    [true, true, true],
  );
  deepEqual(
    [isIn('10.0.0.0/8', '11.0.0.0'), isIn('::/0', '10.0.0.1'), isIn('0.0.0.0/0', '::1')],
    [false, false, false],
  );
  deepEqual(
    [parseSubnet('10.0.0.0/33'), parseSubnet('10.0.0.0/'), parseSubnet('a/8')],
    [undefined, undefined, undefined],
  );
});

test('the host and port of a URL', () => {
  deepEqual(urlAddress('http://[fe80::1%25eth0]:2379/a'), parsed({ host: 'fe80::1%eth0', port: 2379 }));
  deepEqual(urlAddress('http://:80'), parsed({ host: '', port: 80 }));
  deepEqual(urlAddress('https://me:secret@[::1]'), parsed({ host: '::1', port: undefined }));
  deepEqual(urlAddress('http://010.0.0.1:1'), parsed({ host: '010.0.0.1', port: 1 }));
  deepEqual(urlAddress('http://a:65536'), parseFailure('address 65536: invalid port'));
  for (const zone of ['%eth0', '%25eth0']) equal(urlOf('http', `[fe80::1${zone}]:1`), 'http://[fe80::1%25eth0]:1');
});

test('only IPv6 addresses stand in brackets', () => {
  const errors = {
    'http://[1.2.3.4]:1': 'invalid IP-literal',
    'http://a[::1]:1': 'invalid IP-literal',
    'http://[fe80::1%eth0]:1': 'invalid URL escape "%et"',
    'http://[name]:1': 'invalid host: ParseAddr("name"): unable to parse IP',
  };
  for (const [url, reason] of Object.entries(errors))
    deepEqual(parseMemberUrl(url), parseFailure(`parse "${url}": ${reason}`));
});
