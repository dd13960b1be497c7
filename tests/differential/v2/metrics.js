/** Compares what both servers count of the same requests for keys. */

import { ask } from './client.js';

/** Etcd also counts its own reads and writes of the store, so those are not compared. */
const compared =
  /^(etcd_debugging_store_(?:expires_total|watch_requests_total)|etcd_http_(?:received_total|failed_total|successful_duration_seconds_count))(\{.*\})? (.+)$/gm;

/** The counts of a server, by name and labels. */
export async function scrape(port) {
  const { body } = await ask(port, { path: '/metrics' });
  return new Map([...body.matchAll(compared)].map(([, name, labels = '', value]) => [name + labels, Number(value)]));
}

/** How much each count has grown, a line for each. */
export function growth(before, after) {
  const grown = [...after].map(([name, value]) => [name, value - (before.get(name) ?? 0)]);
  const lines = grown.filter(([, value]) => value > 0).map(([name, value]) => `${name} ${value}`);
  return lines.sort().join('\n');
}
