/** Tests whether progress notifications are reliable (see `WatchStream.probeProgress`). Needs a new, empty stream. */
import type { Bytes } from '../../base/bytes.js';
import { watchService } from '../../gen/api.js';
import type { Caller } from '../caller.js';

/** Resolves to the ID of the member that responds, or to undefined if its progress notifications may be unreliable. */
export function probeProgress(caller: Caller, key: Bytes): Promise<bigint | undefined> {
  return new Promise((resolve) => {
    const stream = caller.open(watchService.watch, {
      message: ({ created, header }) => {
        resolve(created ? header?.memberId : undefined);
        stream.cancel();
      },
      silent: () => stream.cancel(),
      ended: () => resolve(undefined),
    });
    stream.send({ progressRequest: {} });
    stream.send({ createRequest: { key } });
  });
}
