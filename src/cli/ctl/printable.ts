/** Renders a response in the `--write-out` format. */

import type { Init, Table } from '../../base/message-table.js';
import type { JsonOut } from '../../base/text/json.js';
import { jsonText } from '../../base/text/json.js';
import { encode } from '../../wire/proto/table-codec.js';
import type { Format } from '../formats.js';
import { table as drawTable } from '../table.js';
import { badFeature } from './failure.js';
import { messageJson } from './message-json.js';
import type { Text } from './output-text.js';

/** A renderer for each output format that a response supports. */
export interface Printable {
  readonly simple: () => Text;
  readonly fields?: () => Text;
  /** Returns the header row, followed by the data rows. */
  readonly table?: () => readonly (readonly string[])[];
  readonly json?: () => JsonOut;
  readonly protobuf?: () => Text;
}

export function messageFormats<T>(table: Table<T>, message: T): Pick<Printable, 'json' | 'protobuf'> {
  return { json: () => messageJson(table, message), protobuf: () => encode(table, message as Init<T>) };
}

export function formatted(printable: Printable, format: Format): Text {
  switch (format) {
    case 'simple':
      return printable.simple();
    case 'fields':
      return printable.fields?.() ?? unsupported(format);
    case 'protobuf':
      return printable.protobuf?.() ?? unsupported(format);
    case 'json': {
      const json = printable.json?.();
      return json === undefined ? unsupported(format) : `${jsonText(json)}\n`;
    }
    case 'table': {
      const [headings, ...rows] = printable.table?.() ?? unsupported(format);
      return drawTable(headings as readonly string[], rows);
    }
  }
}

function unsupported(format: Format): never {
  throw badFeature(`${format} not supported as output format`);
}
