/** One page of a bbolt file. Elements are checked on access, so damaged bytes never cause a read outside the page. */
import type { Bytes } from '../../base/bytes.js';
import { BoltError, elementBytes, keyBytesMax, pageFlag, pageHeaderBytes } from './format.js';

export class BoltPage {
  bytes: Bytes = new Uint8Array(0);
  #view: DataView = new DataView(new ArrayBuffer(0));
  #start = 0;
  #end = 0;
  id = 0;
  isLeaf = false;
  count = 0;
  /** Fields of the current element. */
  flags = 0;
  child = 0;
  keyStart = 0;
  keyEnd = 0;
  valueEnd = 0;

  /** Opens the page in `bytes[start, end)`, with its overflow. `id` is used in error messages. */
  open(bytes: Bytes, start: number, end: number, id: number): void {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#start = start;
    this.#end = end;
    this.id = id;
    if (start + pageHeaderBytes > end) throw new BoltError(id, 'shorter than its header');
    const flags = this.#view.getUint16(start + 8, true);
    if (flags !== pageFlag.leaf && flags !== pageFlag.branch) {
      throw new BoltError(id, `invalid type: ${typeName(flags)}`);
    }
    this.isLeaf = flags === pageFlag.leaf;
    this.count = this.#view.getUint16(start + 10, true);
    if (start + pageHeaderBytes + this.count * elementBytes > end) {
      throw new BoltError(id, `${this.count} elements do not fit`);
    }
    if (!this.isLeaf && this.count === 0) throw new BoltError(id, 'a branch without elements');
  }

  /** Selects an element. Its value begins where its key ends. */
  selectElement(index: number): void {
    const view = this.#view;
    const at = this.#start + pageHeaderBytes + index * elementBytes;
    const positionAt = this.isLeaf ? at + 4 : at;
    const keyStart = at + view.getUint32(positionAt, true);
    const keyBytes = view.getUint32(positionAt + 4, true);
    const valueBytes = this.isLeaf ? view.getUint32(at + 12, true) : 0;
    if (keyBytes === 0 || keyBytes > keyBytesMax) throw new BoltError(this.id, `a key of ${keyBytes} bytes`);
    if (keyStart + keyBytes + valueBytes > this.#end) throw new BoltError(this.id, `element ${index} ends outside`);
    this.keyStart = keyStart;
    this.keyEnd = keyStart + keyBytes;
    this.valueEnd = this.keyEnd + valueBytes;
    this.flags = this.isLeaf ? view.getUint32(at, true) : 0;
    this.child = this.isLeaf ? 0 : view.getUint32(at + 8, true) + view.getUint32(at + 12, true) * 0x1_0000_0000;
  }
}

function typeName(flags: number): string {
  if (flags === pageFlag.meta) return 'meta';
  if (flags === pageFlag.freelist) return 'freelist';
  return `unknown<${flags.toString(16).padStart(2, '0')}>`;
}
