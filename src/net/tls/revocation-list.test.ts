// Proves: every CRL in a file counts, however the CRLs were joined.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { plainBytes } from '../../base/bytes.js';
import { revokedSerials } from './revocation-list.js';

const element = (tag: number, ...parts: Buffer[]): Buffer =>
  Buffer.concat([Buffer.of(tag, Buffer.concat(parts).length), ...parts]);
const sequence = (...parts: Buffer[]) => element(0x30, ...parts);
const date = element(0x17, Buffer.from('260101000000Z'));

const crl = (serial: number) =>
  sequence(sequence(sequence(), sequence(), date, sequence(sequence(element(2, Buffer.of(serial)), date))));
const pem = (der: Buffer) =>
  Buffer.from(`-----BEGIN X509 CRL-----\n${der.toString('base64')}\n-----END X509 CRL-----\n`);

test('concatenated CRLs revoke the serials of all', () => {
  const lists = [crl(1), crl(2)];
  for (const parts of [lists, lists.map(pem)])
    deepEqual([...revokedSerials(plainBytes(Buffer.concat(parts))).keys()], ['1', '2']);
});
