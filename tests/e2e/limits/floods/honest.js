/**
 * The framing that honest clients use for their calls, observed from the real clients or, for .NET,
 * taken from the source.
 *
 *     settings    the client's settings by name, and `window`: what it adds to the connection's window
 *     begins      the frames that a call sends at once
 *     ends        the frames that end the call, always sent after the response here, as a fast server sees them from a busy client
 *     probes      number of PINGs sent in response to data, one at a time, to measure the round-trip time
 *     between     frames between two rounds, such as changed settings
 */

import { rawFrame, settingBytes, uint32Bytes } from '../../../../dist/wire/fixtures/raw-frames.js';
import { flag, frameType, settingId } from '../../../../dist/wire/http2/protocol.js';
import { block, data, longHeaders, prefix } from './call-frames.js';

/** PutRequest{key: "crowd", value: "x"}. */
const message = Buffer.concat([prefix(10), Buffer.from('\x0a\x05crowd\x12\x01x')]);
const putBlock = block('/etcdserverpb.KV/Put');
/** A token of 20 KB, as some proxies add. It needs two header frames. */
const longBlock = block('/etcdserverpb.KV/Put', [['authorization', 'x'.repeat(20_000)]]);
/** The priority that Netty writes before each header block: exclusive, on stream 0, weight 16. */
const withPriority = Buffer.concat([uint32Bytes(0), Uint8Array.of(15), putBlock]);

const headers = (id) => rawFrame(frameType.headers, flag.endHeaders, id, putBlock);
const priorityHeaders = (id) => rawFrame(frameType.headers, flag.endHeaders | flag.priority, id, withPriority);
const wholeData = (id) => data(id, message);
const openData = (id) => data(id, message, 0);
const emptyEnd = (id) => data(id, new Uint8Array(0));
const moreWindow = (id, bytes) => rawFrame(frameType.windowUpdate, 0, id, uint32Bytes(bytes));
const priority = (id, on) => rawFrame(frameType.priority, 0, id, Buffer.concat([uint32Bytes(on), Uint8Array.of(15)]));
const settings = (id, value) => rawFrame(frameType.settings, 0, 0, settingBytes(id, value));

export const honest = {
  'grpc-go': {
    begins: [headers, wholeData],
    probes: Number.POSITIVE_INFINITY,
    // grpc-go doubles its estimate of the bandwidth-delay product.
    between: (round) => [settings(settingId.initialWindowSize, 131_072 << round), moveWindow(round)],
  },
  'tonic, hyper': {
    settings: { enablePush: 0, initialWindowSize: 2_097_152, maxFrameSize: 16_384, maxHeaderListSize: 16_384 },
    window: 5_177_345,
    begins: [headers, openData],
    ends: [emptyEnd],
  },
  'grpc-java, jetcd (Netty)': {
    settings: { enablePush: 0, maxConcurrentStreams: 0, initialWindowSize: 1_048_576, maxHeaderListSize: 8_192 },
    window: 983_041,
    begins: [priorityHeaders, wholeData],
    probes: Number.POSITIVE_INFINITY,
  },
  "Python's grpcio, C++, Ruby (C core)": {
    settings: { enablePush: 0, maxConcurrentStreams: 0, initialWindowSize: 4_194_304, maxFrameSize: 4_194_304 },
    window: 4_128_769,
    begins: [headers, (id) => moreWindow(id, 5), wholeData],
    probes: Number.POSITIVE_INFINITY,
  },
  // If the response comes early, these clients cancel what they have not sent.
  'C core and grpc-go, answered early': {
    begins: [headers, openData],
    ends: [(id) => rawFrame(frameType.rstStream, 0, id, uint32Bytes(0))],
  },
  '.NET': {
    settings: { enablePush: 0, headerTableSize: 0 },
    window: 67_043_329,
    begins: [headers, openData],
    ends: [emptyEnd],
    probes: 4,
  },
  'nghttp2 with its tree of priorities': {
    settings: { maxConcurrentStreams: 100, initialWindowSize: 1_073_741_823 },
    window: 1_073_676_288,
    first: [3, 5, 7, 9, 11].map((id) => priority(id, 0)),
    begins: [priorityHeaders, wholeData],
    ends: [(id) => priority(id, 0)],
  },
  'long metadata over two frames': { begins: [(id) => longHeaders(id, longBlock), wholeData] },
};

function moveWindow(round) {
  return moreWindow(0, 65_536 << round);
}
