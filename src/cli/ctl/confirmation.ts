/** Answers that only say that something was done. */
import type { Init, Method, Table } from '../../base/message-table.js';
import type { ResponseHeader } from '../../gen/api.js';
import { headerFields } from './fields.js';
import { messageFormats, type Shown } from './printable.js';
import type { Session } from './session.js';

interface Headed {
  readonly header?: ResponseHeader | undefined;
}

export function shownDone<T extends Headed>(table: Table<T>, response: T, text: string, isHex: boolean): Shown {
  return {
    simple: () => `${text}\n`,
    fields: () => headerFields(response.header, isHex),
    ...messageFormats(table, response),
  };
}

/** Makes a call and shows that it is done. */
export async function perform<Request, Response extends Headed>(
  session: Session,
  method: Method<Request, Response>,
  request: Init<Request>,
  text: string,
): Promise<void> {
  session.show(shownDone(method.response, await session.call(method, request), text, session.isHex));
}
