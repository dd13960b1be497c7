/** Prints responses that only confirm success. */
import type { Init, Method, Table } from '../../base/message-table.js';
import type { ResponseHeader } from '../../gen/api.js';
import { headerFields } from './fields.js';
import { messageFormats, type Printable } from './printable.js';
import type { Session } from './session.js';

interface WithHeader {
  readonly header?: ResponseHeader | undefined;
}

export function formatConfirmation<T extends WithHeader>(
  table: Table<T>,
  response: T,
  text: string,
  isHex: boolean,
): Printable {
  return {
    simple: () => `${text}\n`,
    fields: () => headerFields(response.header, isHex),
    ...messageFormats(table, response),
  };
}

export async function callAndConfirm<Request, Response extends WithHeader>(
  session: Session,
  method: Method<Request, Response>,
  request: Init<Request>,
  text: string,
): Promise<void> {
  session.show(formatConfirmation(method.response, await session.call(method, request), text, session.isHex));
}
