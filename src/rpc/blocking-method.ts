/**
 * Methods that take one request and then wait for something, such as a lock or a change of leader. They send one
 * response or a stream, and the client may cancel at any time.
 */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import type { Bytes } from '../base/bytes.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { decodeGenerated } from '../wire/messages/generated.js';
import { type Responder, rejectMalformed } from './responder.js';

/** One such call in progress. */
export abstract class BlockingCall {
  /** The call has ended, because the client has canceled it or because this server stops. */
  abstract cancel(byServer: boolean): void;
  /** The call is writable again. */
  drained(): void {}
}

export class BlockingMethod<Request extends DescMessage> implements Method {
  readonly isLongLived = true;

  constructor(
    readonly kind: 'unary' | 'serverStream',
    readonly responder: Responder,
    readonly schema: Request,
    /** Returns undefined if the call was rejected. */
    readonly startCall: (call: Call, request: MessageShape<Request>) => BlockingCall | undefined,
  ) {}

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    if (this.responder.rejectIfNoLeader(call)) return;
    const decoded = decodeGenerated(this.schema, bytes, start, end);
    if (decoded.ok) call.state = this.startCall(call, decoded.message);
    else rejectMalformed(call, decoded.failure);
  }

  canceled(call: Call, byServer = false): void {
    if (call.state instanceof BlockingCall) call.state.cancel(byServer);
  }

  drained(call: Call): void {
    if (call.state instanceof BlockingCall) call.state.drained();
  }
}
