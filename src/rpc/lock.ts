/** `v3lockpb.Lock`: distributed locks. The holder owns a leased key under the lock's name. */

import { create, toBinary } from '@bufbuild/protobuf';
import type { LeaseId } from '../base/ids.js';
import {
  LockRequestSchema,
  LockResponseSchema,
  UnlockRequestSchema,
  UnlockResponseSchema,
} from '../gen/v3lockpb/v3lock_pb.js';
import type { Method } from '../wire/grpc/service.js';
import { Acquisition, type AcquisitionDeps, rejectWithBareError } from './acquisition.js';
import { BlockingMethod } from './blocking-method.js';
import { Contender, type HeldKey } from './contender.js';
import { generatedHeader, unguardedMethod } from './generated-method.js';

export function lockMethods(deps: AcquisitionDeps): [string, Method][] {
  const encodeResponse = ({ key, revision }: HeldKey) =>
    toBinary(
      LockResponseSchema,
      create(LockResponseSchema, { header: generatedHeader(deps.responder, revision), key }),
    );
  return [
    [
      '/v3lockpb.Lock/Lock',
      new BlockingMethod('unary', deps.responder, LockRequestSchema, (call, { name, lease }) => {
        const acquisition = Acquisition.of(deps, call);
        if (!acquisition?.countAsWatch()) return undefined;
        return new Contender(acquisition, call, { kind: 'lock', name, lease: lease as LeaseId, encodeResponse });
      }),
    ],
    ['/v3lockpb.Lock/Unlock', unlockMethod(deps)],
  ];
}

function unlockMethod(deps: AcquisitionDeps): Method {
  const { responder } = deps;
  return unguardedMethod(responder, UnlockRequestSchema, UnlockResponseSchema, ({ key }, reply) => {
    const { call } = reply;
    if (key.length === 0) {
      rejectWithBareError(call, 'emptyKey');
      return;
    }
    Acquisition.of(deps, call)?.deleteKey(key, {
      done: (revision) => reply.send({ header: generatedHeader(responder, revision) }),
      failed: (error) => rejectWithBareError(call, error),
    });
  });
}
