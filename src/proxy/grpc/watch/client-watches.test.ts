// Proves: watches have the IDs that their client chose, and progress is reported only once the cluster has confirmed it
// for all of them.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { WatchRequest, WatchResponse } from '../../../gen/api.js';
import { WatchRequestSchema, WatchResponseSchema } from '../../../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../../../server/fixtures/recording-call.js';
import { decode, encode } from '../../../wire/proto/table-codec.js';
import { JoiningWatchMethod } from './watch-method.js';

const revision = 9;
const header = { clusterId: 0n, memberId: 0n, revision, raftTerm: 1 };

/** Answers when the test says so. */
class Cluster implements Caller {
  readonly #requests: Init<WatchRequest>[] = [];
  #events: StreamEvents<WatchResponse> | undefined;

  call<_, Response>(): Promise<Response> {
    return Promise.resolve({ header } as Response);
  }

  open<Request, Response>(_method: unknown, events: StreamEvents<Response>): Stream<Request> {
    this.#events = events as unknown as StreamEvents<WatchResponse>;
    const nothing = () => {};
    const send = (request: unknown) => void this.#requests.push(request as Init<WatchRequest>);
    return { send, halfClose: nothing, cancel: nothing, pause: nothing, resume: nothing };
  }

  /** Answers the oldest request. */
  answer(): void {
    const request = this.#requests.shift();
    const created = request?.createRequest !== undefined;
    const watchId = request?.createRequest?.watchId ?? -1;
    this.#events?.message(decode(WatchResponse, encode(WatchResponse, { header, watchId, created })));
  }
}

const turn = () => new Promise(setImmediate);

test('a watch that begins after a progress request is not part of the answer', async () => {
  const cluster = new Cluster();
  const method = new JoiningWatchMethod(cluster, () => {});
  const client = new RecordingCall(method);
  const ask = (request: Init<WatchRequest>) => client.write(encode(WatchRequest, request));
  const answers = () =>
    client.sent.splice(0).map((bytes) => {
      const { watchId, created } = decode(WatchResponse, bytes);
      return created ? `created ${watchId}` : `progress of ${watchId}`;
    });

  ask({ createRequest: { key: utf8('a'), startRevision: 5 } });
  await turn();
  cluster.answer();
  ask({ progressRequest: {} });
  ask({ createRequest: { key: utf8('b'), startRevision: 5 } });
  await turn();
  deepEqual(answers(), ['created 0', 'created 1']);
  cluster.answer();
  deepEqual(answers(), []);

  cluster.answer();
  cluster.answer();
  deepEqual(answers(), ['progress of -1']);
  method.close();
});

test('an id may be any number of 64 bits', async () => {
  const method = new JoiningWatchMethod(new Cluster(), () => {});
  const client = new RecordingCall(method);
  for (const watchId of [2n ** 62n + 1n, -(2n ** 63n), 5n]) {
    const request = { requestUnion: { case: 'createRequest', value: { key: utf8('a'), watchId } } } as const;
    client.write(toBinary(WatchRequestSchema, create(WatchRequestSchema, request)));
    await turn();
    equal(fromBinary(WatchResponseSchema, client.sent.pop() ?? utf8('')).watchId, watchId);
  }
  method.close();
});
