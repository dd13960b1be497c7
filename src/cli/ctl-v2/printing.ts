/** Prints the result of a key operation in the `--output` format. */
import { jsonText } from '../../base/text/json.js';
import { eventJson, type KeyEvent } from './client/keys.js';
import { badArguments } from './failure.js';
import type { Session } from './session.js';

/** Call this before the operation. etcdctl notices an unknown format afterwards, prints no result, and exits with 0. */
export function requireFormat({ format }: Session): void {
  if (!['simple', 'extended', 'json'].includes(format)) throw badArguments(`Unsupported output format: ${format}`);
}

export function printEvent(session: Session, event: KeyEvent): void {
  const { action, node, prevNode } = event;
  switch (session.format) {
    case 'simple':
      return session.print(action === 'delete' ? `PrevNode.Value: ${prevNode?.value ?? ''}` : node.value);
    case 'extended':
      return session.print(formatExtended(event));
    case 'json':
      return session.print(jsonText(eventJson(event)));
  }
}

/** Prints a directory event. Prints nothing in the simple format, because directories have no value. */
export function printDirectory(session: Session, event: KeyEvent): void {
  if (session.format !== 'simple') printEvent(session, event);
}

function formatExtended({ action, node, prevNode, index }: KeyEvent): string {
  return [
    `Key: ${node.key}`,
    `Created-Index: ${node.createdIndex}`,
    `Modified-Index: ${node.modifiedIndex}`,
    ...(prevNode === null ? [] : [`PrevNode.Value: ${prevNode.value}`]),
    `TTL: ${node.ttl}`,
    `Index: ${index}`,
    ...(action === 'delete' ? [] : ['', node.value]),
  ].join('\n');
}
