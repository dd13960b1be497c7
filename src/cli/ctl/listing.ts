/** Prints the lists of Quorate's own commands: as columns, as a table or as JSON. */
import { visibleJson, visibleText } from '../../base/text/visible-text.js';
import { columns, table } from '../table.js';
import { badFeature } from './failure.js';
import type { Session } from './session.js';

export interface Listing {
  readonly headers: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The first of the columns that hold numbers. */
  readonly firstNumericColumn?: number;
  readonly json: unknown;
}

export function printListing(session: Session, { headers, rows, firstNumericColumn, json }: Listing): void {
  const { format } = session;
  const cells = rows.map((row) => row.map((cell) => visibleText(cell)));
  if (format === 'json') session.print(`${visibleJson(JSON.stringify(json))}\n`);
  else if (format === 'table') session.print(table(headers, cells));
  else if (format !== 'simple') throw badFeature(`${format} not supported as output format: use simple, table or json`);
  else if (rows.length > 0) session.print(columns(headers, cells, firstNumericColumn));
}
