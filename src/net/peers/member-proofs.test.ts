// Proves: a request passes only with the proof that a member has made for this recipient, or while a member that
// cannot give proof responds at its URL.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { MemberProofs } from './member-proofs.js';
import type { HttpResult, PeerHttp } from './peer-http.js';
import { UrlPicker } from './peer-url.js';

const [a, b, c] = [1n as MemberId, 2n as MemberId, 3n as MemberId];
const urlOf = (id: MemberId) => `http://member-${id}:2380`;
const probeBody = '{"OK":true,"Now":"2026-01-01T00:00:00Z"}';
const response = (body: string, headers = {}): HttpResult => ({
  ...{ ok: true, status: 200, statusText: 'OK' },
  ...{ headers, body: utf8(body) },
});

/** Three members. `at` is what responds at each URL. Probes wait for `deliver`. */
class Cluster {
  readonly ids = new Set([a, b, c]);
  readonly at = new Map<string, MemberProofs | HttpResult>();
  readonly probes: (() => void)[] = [];
  readonly #http: Pick<PeerHttp, 'request'> = {
    request: ({ url }, { headers }, onResponse) => {
      const other = this.at.get(url) ?? { ok: false, reason: 'connection refused' };
      const result = other instanceof MemberProofs ? response(probeBody, other.probeHeaders(headers)) : other;
      this.probes.push(() => onResponse(result));
      return () => {};
    },
  };

  start(memberId: MemberId): MemberProofs {
    const peers = () => [...this.ids].filter((id) => id !== memberId);
    const addresses = () => new Map(peers().map((id) => [id, new UrlPicker([urlOf(id)]).addresses]));
    const proofs = new MemberProofs({ memberId, http: this.#http, addresses });
    this.at.set(urlOf(memberId), proofs);
    return proofs;
  }

  deliver(): void {
    for (const probe of this.probes.splice(0)) probe();
  }

  admits(recipient: MemberProofs, headers: Record<string, string>): boolean | undefined {
    const results: boolean[] = [];
    recipient.verify(headers, (isMember) => results.push(isMember));
    this.deliver();
    equal(results.length, 1);
    return results[0];
  }
}

test('only the proof for this recipient passes, also right after a restart', () => {
  const cluster = new Cluster();
  const [sender, recipient] = [cluster.start(a), cluster.start(b)];
  const headers = sender.requestHeaders(b);
  equal(cluster.admits(recipient, headers), true);
  const [hash = ''] = Object.values(sender.probeHeaders({ 'x-server-from': '2' }));
  const forgeries = [{}, sender.requestHeaders(c), { ...headers, 'x-server-from': '3' }];
  for (const proof of ['', hash]) forgeries.push({ ...headers, 'x-quorate-proof': proof });
  for (const forged of forgeries) equal(cluster.admits(recipient, forged), false, JSON.stringify(forged));

  const restarted = cluster.start(a);
  equal(cluster.admits(recipient, restarted.requestHeaders(b)), true);
  equal(cluster.admits(recipient, headers), false);
  cluster.ids.delete(a);
  equal(cluster.admits(recipient, restarted.requestHeaders(b)), false);
});

test('no proof is needed exactly while an older member responds', () => {
  const cluster = new Cluster();
  const recipient = cluster.start(b);
  cluster.start(a);
  cluster.at.set(urlOf(c), response(probeBody));
  equal(cluster.admits(recipient, {}), true);
  cluster.at.set(urlOf(c), response('no healthy upstream'));
  equal(cluster.admits(recipient, {}), false);
  cluster.at.delete(urlOf(c));
  equal(cluster.admits(recipient, {}), false);
  cluster.start(c);
  equal(cluster.admits(recipient, {}), false);
  cluster.ids.clear();
  equal(cluster.admits(recipient, {}), false);
});

test('requests share their probes, and wait for no hung member once one has responded', () => {
  const cluster = new Cluster();
  const recipient = cluster.start(b);
  cluster.at.set(urlOf(a), response(probeBody));
  const results: boolean[] = [];
  for (let i = 0; i < 100; i++) recipient.verify({}, (isMember) => results.push(isMember));
  equal(cluster.probes.length, 2);
  cluster.probes.shift()?.();
  deepEqual(results, Array(100).fill(true));
  cluster.deliver();
  equal(results.length, 100);
});
