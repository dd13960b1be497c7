/** Removes from an outcome what is never the same twice. */
const masks = [
  [/"expiration":"[^"]*"/g, '"expiration":"time"'],
  // The time to live may have become a second shorter.
  [/^TTL: [1-9]\d*$/gm, 'TTL: N'],
  [/\b3\.\d+\.\d+\b/g, 'VERSION'],
  // etcdctl calls the program `stty` to hide passwords, and it complains without a terminal.
  [/^stty: .*\n/gm, ''],
  // Later versions of Go say more, as servers and as clients.
  [/tls: certificate required/g, 'tls: bad certificate'],
  [/tls: failed to verify certificate: /g, ''],
  // What Go's client adds if it reads the refusal before it has sent its request.
  [/readLoopPeekFailLocked: /g, ''],
];

const plain = (text) => masks.reduce((masking, [pattern, replacement]) => masking.replace(pattern, replacement), text);

export const masked = ({ end, stdout, stderr }) => ({ end, stdout: plain(stdout), stderr: plain(stderr) });
