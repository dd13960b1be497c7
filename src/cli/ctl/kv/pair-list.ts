/** Prints a response that is mostly a list of pairs: at once, or in bounded memory while its pages arrive. */
import type { Init, Table } from '../../../base/message-table.js';
import { jsonText } from '../../../base/text/json.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { KeyValue, kvService, type RangeRequest, type RangeResponse } from '../../../gen/api.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { messageJson } from '../message-json.js';
import type { Text } from '../output-text.js';
import { type Printable, unsupported } from '../printable.js';
import type { Session } from '../session.js';

/** A range up to this size is printed only once it is complete, so that an error prints nothing, as in etcdctl. */
const heldBytesMax = 16 << 20;
/** Pages are large, because etcd counts all remaining keys for each. */
const pageBytes = 8 << 20;
/** The memory of a decoded pair, apart from its key and value. */
const pairOverheadBytes = 300;

/** The output in one format. */
interface Layout {
  readonly before?: Text;
  readonly pair: (pair: KeyValue) => Text;
  readonly between?: Text;
  readonly after?: Text;
}

/** How a response is laid out around its pairs. */
export type PairList = Readonly<Record<'simple' | 'fields' | 'json' | 'protobuf', () => Layout>>;

/** `before` and `after` have the fields on either side of the list, and `withPair` makes a message of one pair alone. */
export function messageLayouts<T>(
  table: Table<T>,
  parts: { readonly before: Init<T>; readonly withPair: (pair: KeyValue) => Init<T>; readonly after: Init<T> },
): Pick<PairList, 'json' | 'protobuf'> {
  const { before, withPair, after } = parts;
  return {
    json: () => {
      // An empty pair marks the place of the list. Nothing else in the message is text, so the mark occurs once.
      const emptyPair = { key: new Uint8Array(0) } as KeyValue;
      const outline = jsonText(messageJson(table, Object.assign({}, before, withPair(emptyPair), after) as T));
      const [head, tail] = outline.split('[{}]');
      const pair = (each: KeyValue) => jsonText(messageJson(KeyValue, each));
      return { before: `${head}[`, pair, between: ',', after: `]${tail}\n` };
    },
    protobuf: () => ({
      before: encode(table, before),
      pair: (pair) => encode(table, withPair(pair)),
      after: encode(table, after),
    }),
  };
}

const joined = ({ pair, between = '' }: Layout, pairs: readonly KeyValue[]): Text =>
  pairs.map((each, at) => (at === 0 || between === '' ? pair(each) : [between, pair(each)]));

/** The text formats of a complete response. */
export function textFormats(list: PairList, pairs: readonly KeyValue[]): Pick<Printable, 'simple' | 'fields'> {
  const render = (layout: Layout) => [layout.before ?? '', joined(layout, pairs), layout.after ?? ''];
  return { simple: () => render(list.simple()), fields: () => render(list.fields()) };
}

export interface RangePrinter {
  readonly caller: Pick<Caller, 'call'>;
  /** Formats a complete response. */
  readonly format: (response: RangeResponse) => Printable;
  /** Lays out a response, given its header and its count. */
  readonly layOut: (response: RangeResponse) => PairList;
}

/** Prints a range at one revision. The output is that of a single response. `request` must not sort, filter or limit. */
export async function printRange(session: Session, request: Init<RangeRequest>, printer: RangePrinter): Promise<void> {
  const pages = pagesOf(printer.caller, request, {}, pageBytes);
  const start = await readStart(pages).catch((cause) => {
    // The revision was compacted between two pages, or the next member has not reached it. One request has no such gap.
    if (!(cause instanceof EtcdError && cause.code === grpcCode.outOfRange)) throw cause;
    return printer.caller.call(kvService.range, request, {});
  });
  if (!start.more) return session.show(printer.format(start));
  const { format } = session;
  const layout = format === 'table' ? unsupported(format) : printer.layOut({ ...start, more: false })[format]();
  session.print([layout.before ?? '', joined(layout, start.kvs)]);
  try {
    await session.output.drained?.();
    for await (const { kvs } of pages) {
      session.print([layout.between ?? '', joined(layout, kvs)]);
      await session.output.drained?.();
    }
  } catch (cause) {
    session.output.err('Warning: the output is incomplete, because a later page of the range could not be read.\n');
    throw cause;
  }
  session.print(layout.after ?? '');
}

/** Joins the first pages into one response, up to `heldBytesMax`. Its header and its count are those of the first page. */
async function readStart(pages: AsyncIterator<RangeResponse>): Promise<RangeResponse> {
  const first: RangeResponse = (await pages.next()).value;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  for (let page = first; ; page = (await pages.next()).value) {
    for (const pair of page.kvs) {
      kvs.push(pair);
      bytes += pair.key.length + pair.value.length + pairOverheadBytes;
    }
    if (!page.more || bytes >= heldBytesMax) return { ...first, kvs, more: page.more };
  }
}
