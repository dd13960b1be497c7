// @ts-check
/**
 * A disk with a volatile write cache, served over NBD. Killing QEMU loses only the guest's memory. This disk also loses
 * the writes that it has acknowledged since the last flush, as real ones may.
 */
import { createServer } from 'node:net';
import { join } from 'node:path';
import { defer, tempDir } from '../scope.js';

/** @import { Socket } from 'node:net' */
/** @import { Scope } from '../scope.js' */

const commands = { read: 0, write: 1, flush: 3 };
const requestBytes = 28;
const sectorBytes = 4096;

export class VolatileDisk {
  #content;
  /** @type {{ offset: number, before: Buffer, after: Buffer }[]} */
  #unflushed = [];
  /** @type {Socket | undefined} */
  #powered;

  /**
   * @param {Scope} scope
   * @param {number} sizeBytes
   */
  constructor(scope, sizeBytes) {
    this.#content = Buffer.alloc(sizeBytes);
    this.socket = join(tempDir(scope), 'nbd');
    const server = createServer((socket) => this.#serve(socket)).listen(this.socket);
    defer(scope, () => server.close());
  }

  /**
   * Stops responding, and returns the number of unflushed writes.
   *
   * @param {() => boolean} survives Asked for each of their sectors.
   */
  cutPower(survives) {
    this.#powered = undefined;
    const writes = this.#unflushed.splice(0);
    for (const { offset, before } of writes.toReversed()) this.#content.set(before, offset);
    for (const { offset, after } of writes)
      for (let at = 0; at < after.length; at += sectorBytes)
        if (survives()) this.#content.set(after.subarray(at, at + sectorBytes), offset + at);
    return writes.length;
  }

  /** @param {Socket} socket */
  #serve(socket) {
    this.#powered = socket;
    // The protocol's oldest handshake needs no reply: two magic numbers, the size, and the flag that announces flushes.
    const greeting = Buffer.alloc(152);
    greeting.write('NBDMAGIC');
    greeting.writeBigUInt64BE(0x00420281861253n, 8);
    greeting.writeBigUInt64BE(BigInt(this.#content.length), 16);
    greeting.writeUInt32BE(0b101, 24);
    socket.on('error', () => {}).write(greeting);
    /** @type {Buffer | null} */
    let request = null;
    socket.on('readable', () => {
      for (
        request ??= socket.read(requestBytes);
        request?.length === requestBytes;
        request = socket.read(requestBytes)
      ) {
        const data = request.readUInt16BE(6) === commands.write ? socket.read(request.readUInt32BE(24)) : request;
        if (data === null) return;
        if (this.#powered === socket) socket.write(this.#execute(request, data));
      }
    });
  }

  /**
   * @param {Buffer} request
   * @param {Buffer} data
   */
  #execute(request, data) {
    const command = request.readUInt16BE(6);
    const offset = Number(request.readBigUInt64BE(16));
    const range = this.#content.subarray(offset, offset + request.readUInt32BE(24));
    if (command === commands.flush) this.#unflushed = [];
    if (command === commands.write) {
      this.#unflushed.push({ offset, before: Buffer.from(range), after: data });
      range.set(data);
    }
    const success = Buffer.from('6744669800000000', 'hex');
    return Buffer.concat([success, request.subarray(8, 16), ...(command === commands.read ? [range] : [])]);
  }
}
