/** Formats watch responses. */
import type { JsonOut } from '../../../base/json.js';
import { Event, EventEventType, type KeyValue, ResponseHeader, WatchResponse } from '../../../gen/api.js';
import { field, headerFields, pairFields } from '../fields.js';
import { type PairStyle, pairText } from '../kv/pair-text.js';
import { messageJson } from '../message-json.js';
import { messageFormats, type Printable } from '../printable.js';

export const typeOf = ({ type }: Event): 'PUT' | 'DELETE' => (type === EventEventType.PUT ? 'PUT' : 'DELETE');

export function formatWatch(response: WatchResponse, style: PairStyle): Printable {
  const { header, events, compactRevision, canceled, created, cancelReason } = response;
  const eventsJson = () => events.map((event): JsonOut => messageJson(Event, event));
  return {
    simple: () =>
      events.map((event) => [
        `${typeOf(event)}\n`,
        event.prevKv === undefined ? '' : pairText(event.prevKv, style),
        pairText(event.kv as KeyValue, style),
      ]),
    fields: () => [
      headerFields(header, style.isHex),
      ...events.map((event) => [
        field('Type', typeOf(event)),
        event.prevKv === undefined ? '' : pairFields('Prev', event.prevKv, style.isHex),
        pairFields('', event.kv as KeyValue, style.isHex),
      ]),
    ],
    ...messageFormats(WatchResponse, { ...response, watchId: 0, cancelReason: '' }),
    json: () => ({
      Header: header && messageJson(ResponseHeader, header),
      Events: events.length === 0 ? null : eventsJson(),
      CompactRevision: compactRevision,
      Canceled: canceled,
      Created: created,
      CancelReason: cancelReason,
    }),
  };
}
