/** `grpc.health.v1.Health`: whether the server as a whole is serving. It has no status for etcd's services. */

import { create, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../base/bytes.js';
import type { Logger } from '../base/logger.js';
import {
  HealthCheckRequestSchema,
  HealthCheckResponseSchema,
  HealthListRequestSchema,
  HealthListResponseSchema,
  HealthCheckResponse_ServingStatus as Status,
} from '../gen/grpc/health/v1/health_pb.js';
import { errors } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { decodeGenerated } from '../wire/messages/generated.js';
import { decodeFailure } from '../wire/proto/failure.js';
import type { DefragListener } from './maintenance.js';
import { rejectMalformed } from './responder.js';

/**
 * The service name for a `Check` that asks whether the member could serve a linearizable read and commit a write.
 * Proxies cannot test this with a read, because a member serves reads even while no quorum can sync its log.
 */
export const quorumService = 'quorate.quorum';

function encode(status: Status): Bytes {
  return toBinary(HealthCheckResponseSchema, create(HealthCheckResponseSchema, { status }));
}

/** The name of the requested service; "" is the server as a whole. Undefined if the request cannot be decoded. */
function serviceOf(bytes: Bytes, start: number, end: number): string | undefined {
  const decoded = decodeGenerated(HealthCheckRequestSchema, bytes, start, end);
  return decoded.ok ? decoded.message.service : undefined;
}

export class Health implements DefragListener {
  /** The check behind `quorumService`. It is set once the member's probe exists. */
  checkQuorum: ((done: (error: string | undefined) => void) => void) | undefined;
  readonly #log: Logger;
  readonly #stopsOnDefrag: boolean;
  readonly #watchers = new Set<Call>();
  #isServing = true;
  #isDefragmenting = false;
  #isDrained = false;

  /** `stopsOnDefrag` is etcd's feature gate StopGRPCServiceOnDefrag. */
  constructor(log: Logger, stopsOnDefrag: boolean) {
    this.#log = log;
    this.#stopsOnDefrag = stopsOnDefrag;
    this.#logStatus();
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  defragStarted(): void {
    this.#isDefragmenting = this.#stopsOnDefrag;
    this.#update();
  }

  defragEnded(): void {
    this.#isDefragmenting = false;
    this.#update();
  }

  drainedChanged(isDrained: boolean): void {
    this.#isDrained = isDrained;
    this.#update();
  }

  /** Sets the status, and sends a change to all watchers. */
  #update(): void {
    const reason = this.#isDrained ? 'member is drained' : this.#isDefragmenting ? 'defrag is active' : undefined;
    const isServing = reason === undefined;
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    this.#logStatus(reason);
    const status = this.#encodedStatus();
    for (const call of this.#watchers) call.send(status);
  }

  #logStatus(reason?: string): void {
    const fields = { service: '', status: this.#isServing ? 'SERVING' : 'NOT_SERVING', reason };
    if (this.#isServing) this.#log.info('grpc service status changed', fields);
    else this.#log.warn('grpc service status changed', fields);
  }

  methods(): [string, Method][] {
    return [
      ['/grpc.health.v1.Health/Check', this.#checkMethod()],
      ['/grpc.health.v1.Health/List', this.#listMethod()],
      ['/grpc.health.v1.Health/Watch', this.#watchMethod()],
    ];
  }

  get #status(): Status {
    return this.#isServing ? Status.SERVING : Status.NOT_SERVING;
  }

  #encodedStatus(): Bytes {
    return encode(this.#status);
  }

  /** The list has one entry: the server as a whole. */
  #listMethod(): Method {
    return {
      kind: 'unary',
      message: (call, bytes, start, end) => {
        if (!decodeGenerated(HealthListRequestSchema, bytes, start, end).ok)
          return rejectMalformed(call, decodeFailure.malformed);
        const statuses = { '': { status: this.#status } };
        call.reply(toBinary(HealthListResponseSchema, create(HealthListResponseSchema, { statuses })));
      },
    };
  }

  #checkMethod(): Method {
    return {
      kind: 'unary',
      message: (call, bytes, start, end) => {
        const service = serviceOf(bytes, start, end);
        if (service === '') call.reply(this.#encodedStatus());
        else if (service === undefined) rejectMalformed(call, decodeFailure.malformed);
        else if (service === quorumService && this.checkQuorum !== undefined)
          this.checkQuorum((error) => {
            if (!call.ended) call.reply(encode(error === undefined ? Status.SERVING : Status.NOT_SERVING));
          });
        else call.fail(errors.unknownHealthService.code, errors.unknownHealthService.text);
      },
    };
  }

  /** The stream stays open even for an unknown service, because that service might be added later. */
  #watchMethod(): Method {
    return {
      kind: 'serverStream',
      isLongLived: true,
      message: (call, bytes, start, end) => {
        const service = serviceOf(bytes, start, end);
        if (service === undefined) {
          rejectMalformed(call, decodeFailure.malformed);
        } else if (service === '') {
          this.#watchers.add(call);
          call.send(this.#encodedStatus());
        } else {
          call.send(encode(Status.SERVICE_UNKNOWN));
        }
      },
      canceled: (call) => this.#watchers.delete(call),
    };
  }
}
