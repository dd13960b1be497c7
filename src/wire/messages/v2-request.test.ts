// Proves: requests of the v2 API are written and read like by the codec that is generated from etcd's message.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { concatBytes, text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import { RequestSchema } from '../../gen/etcdserverpb/etcdserver_pb.js';
import { decodeFailure } from '../proto/failure.js';
import { Writer } from '../proto/writer.js';
import { InternalRaftRequest, v2Field } from './raft-request.js';
import { decodeV2Request, type V2Request, writeV2Request } from './v2-request.js';

const texts = ['', 'a', '/a/b', 'é', '\u{1f600}', 'x'.repeat(511), 'x'.repeat(1000), `${'x'.repeat(200)}ü`];
const numbers = [0n, 1n, 127n, 1_800_000_000_000_000_000n, 2n ** 63n - 1n];

const idField = new Uint8Array([0x08, 0x01]);

const draw = (random: Random): V2Request => ({
  method: random.pick([...texts, 'PUT', 'QGET']),
  path: random.pick(texts),
  value: utf8(random.pick(texts)),
  isDirectory: random.oneIn(2),
  recursive: random.oneIn(2),
  prevValue: random.pick(texts),
  prevIndex: random.pick([...numbers, 2n ** 64n - 1n]),
  prevExist: random.pick([undefined, true, false]),
  isRefresh: random.oneIn(2),
  expiration: random.pick([...numbers, -1n]),
  time: random.pick(numbers),
  isFromEtcd: false,
});

test('both codecs agree', () => {
  const writer = new Writer(0);
  forSeeds(500, (random) => {
    const request = draw(random);
    writeV2Request(writer, request);
    const written = writer.copy();
    deepEqual(decodeV2Request(written, 0, written.length), request);
    const { Method, Path, Val, Dir, Recursive, PrevValue, PrevIndex, Refresh, Expiration, Time, ...rest } = fromBinary(
      RequestSchema,
      written,
    );
    const prevExist = Object.hasOwn(rest, 'PrevExist') ? rest.PrevExist : undefined;
    deepEqual(
      [Method, Path, Val, Dir, Recursive, PrevValue, PrevIndex, prevExist, Refresh, Expiration, Time],
      [
        request.method,
        request.path,
        text(request.value),
        request.isDirectory,
        request.recursive,
        request.prevValue,
        request.prevIndex,
        request.prevExist,
        request.isRefresh,
        request.expiration,
        request.time,
      ],
    );
    // Etcd gives requests ids, and also writes fields that are zero.
    const full = { Method, Path, Val, Dir, Recursive, PrevValue, PrevIndex, Refresh, Expiration, Time };
    const message = create(RequestSchema, { ...full, ...(prevExist !== undefined && { PrevExist: prevExist }) });
    const theirs = concatBytes([idField, toBinary(RequestSchema, message)]);
    deepEqual(decodeV2Request(theirs, 0, theirs.length), { ...request, isFromEtcd: true });
    const entry = new InternalRaftRequest();
    if (/^[A-Z]/.test(request.method)) {
      equal(entry.decode(theirs, 0, theirs.length), decodeFailure.none);
      deepEqual([entry.field, entry.start, entry.end], [v2Field, 0, theirs.length]);
    }
    equal(decodeV2Request(theirs, 0, theirs.length - 1), undefined);
  });
});
