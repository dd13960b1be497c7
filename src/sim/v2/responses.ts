/** Reads the JSON of the v2 API, and formats it as the model formats its nodes. */
import { lineOf } from './model-nodes.js';

interface JsonNode {
  readonly key?: string;
  readonly dir?: true;
  readonly value?: string;
  readonly expiration?: string;
  readonly nodes?: readonly JsonNode[];
  readonly modifiedIndex?: number;
  readonly createdIndex?: number;
}

interface JsonEvent {
  readonly action: string;
  readonly node: JsonNode;
  readonly prevNode?: JsonNode;
}

export function eventOf(body: string): { readonly index: number; readonly text: string } {
  const { action, node, prevNode } = JSON.parse(body) as JsonEvent;
  const before = prevNode === undefined ? '' : ` over ${jsonNodeText(prevNode)}`;
  return { index: node.modifiedIndex ?? 0, text: `${action} ${jsonNodeText(node)}${before}` };
}

/** Formats a recursive listing of the root, one node per line. */
export function listingText(body: string): string {
  const lines: string[] = [];
  const collect = (nodes: readonly JsonNode[] = []) => {
    for (const node of nodes) {
      lines.push(jsonNodeText(node));
      collect(node.nodes);
    }
  };
  collect((JSON.parse(body) as JsonEvent).node.nodes);
  return lines.sort().join('\n');
}

export function errorOf(body: string): { readonly code: number; readonly index: number; readonly cause: string } {
  const { errorCode, index, cause } = JSON.parse(body) as { errorCode: number; index: number; cause?: string };
  return { code: errorCode, index, cause: cause ?? '' };
}

function jsonNodeText({
  key = '',
  dir,
  value = '',
  expiration,
  modifiedIndex = 0,
  createdIndex = 0,
}: JsonNode): string {
  const fields = { isDirectory: dir === true, value, created: createdIndex, modified: modifiedIndex };
  return lineOf(key, { ...fields, until: expiration });
}
