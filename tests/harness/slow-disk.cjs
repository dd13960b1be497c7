/**
 * Loaded into a member before its own code: makes its disk as slow as the file `SLOW` beside its data says, in
 * milliseconds for each write.
 */
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

// Worker threads and child processes load this file too, and have no such flag.
const path = `${process.argv.find((flag) => flag.startsWith('--data-dir='))?.slice('--data-dir='.length)}.slow`;
const delayMs = () => Number(fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : 0);

const { write, writeSync } = fs;
fs.write = (...given) => {
  const waitMs = delayMs();
  if (waitMs === 0) write(...given);
  else setTimeout(write, waitMs, ...given);
};
fs.writeSync = (...given) => {
  // The whole thread waits, as it would for a real disk.
  if (!fs.fstatSync(given[0]).isSocket()) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs());
  return writeSync(...given);
};
syncBuiltinESMExports();
