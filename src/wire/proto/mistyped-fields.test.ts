// Proves: a known field with the wrong wire type is skipped at any depth, as in Go, and nothing else is lost.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { AlarmResponseSchema, LeaseGrantRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { decodeGenerated } from '../messages/generated.js';

test('a TTL encoded as fixed64 is skipped', () => {
  const bytes = Uint8Array.from(Buffer.from('0938078549533814c6', 'hex'));
  const decoded = decodeGenerated(LeaseGrantRequestSchema, bytes, 0, bytes.length);
  equal(decoded.ok && decoded.message.TTL, 0n);
});

test('other fields of the message are kept', () => {
  const bytes = Uint8Array.of(0x10, 7, 0x09, 1, 2, 3, 4, 5, 6, 7, 8, 0x08, 9);
  const decoded = decodeGenerated(LeaseGrantRequestSchema, bytes, 0, bytes.length);
  deepEqual(decoded.ok && [decoded.message.TTL, decoded.message.ID], [9n, 7n]);
});

test('nested messages are checked, too', () => {
  const bytes = Uint8Array.of(0x12, 7, 0x08, 5, 0x15, 1, 2, 3, 4);
  const decoded = decodeGenerated(AlarmResponseSchema, bytes, 0, bytes.length);
  equal(decoded.ok && decoded.message.alarms[0]?.memberID, 5n);
});

test('malformed bytes are still refused', () => {
  equal(decodeGenerated(LeaseGrantRequestSchema, Uint8Array.of(0x08), 0, 1).ok, false);
  // A number encoded as bytes, with a length beyond the end. The generated codec alone would read it as 255.
  equal(decodeGenerated(LeaseGrantRequestSchema, Uint8Array.of(0x0a, 0xff, 0x01), 0, 3).ok, false);
});
