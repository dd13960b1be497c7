// Proves: a member reports a peer port that trusts its clients' CA, unless the port also checks names.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { selfSigned } from '../../net/tls/certificate.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import { watchPeerTrust } from './peer-trust.js';

const ca = { commonName: 'ca', isCa: true, notBefore: new Date(0), notAfter: new Date(2e12) };
const root = selfSigned(ca);
const one = { ca: root.cert };
const namesake = { ca: selfSigned(ca).cert };
const below = (commonName: string) => ({ ca: root.issue({ ...ca, commonName }).cert });
const users = below('users');

const setups: readonly (readonly [name: string, client: TlsSettings, peer: TlsSettings, isOpen: boolean])[] = [
  ['one CA', one, one, true],
  ['one intermediate CA', users, users, true],
  ['a bundle', one, { ca: namesake.ca + one.ca }, true],
  ["a CA for users below the peers' CA", users, one, true],
  ["the system's CAs", { requestCert: true }, { requestCert: true }, true],
  ['an empty list of names', one, { ...one, allowedCommonNames: [] }, true],
  ['common names', one, { ...one, allowedCommonNames: ['member'] }, false],
  ['names without a CA', one, { allowedCommonNames: ['member'] }, true],
  ['peers without certificates', one, {}, true],
  ['host names', one, { ...one, allowedHosts: ['member'] }, false],
  ['two CAs of one name', one, namesake, false],
  ['two CAs below one root', users, below('members'), false],
  ['clients without certificates', {}, one, false],
];

for (const [name, client, peer, isOpen] of setups)
  test(name, () => {
    let warnings = 0;
    const urls = { listenClientUrls: ['https://a:1'], listenClientHttpUrls: [], listenPeerUrls: ['https://a:2'] };
    equal(watchPeerTrust({ client, peer }, urls, { ...silentLogger, warn: () => void warnings++ })(), isOpen);
    equal(warnings, Number(isOpen));
  });

test('a peer port without TLS counts only if other machines can reach it', () => {
  for (const [host, isOpen] of Object.entries({ '0.0.0.0': true, localhost: false, '[::1]': false })) {
    const urls = { listenClientUrls: ['https://a:1'], listenClientHttpUrls: [], listenPeerUrls: [`http://${host}:2`] };
    equal(watchPeerTrust({ client: one }, urls, silentLogger)(), isOpen);
  }
});
