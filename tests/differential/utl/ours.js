/** Runs command lines of quorateutl in one process, because starting one for each takes longer than most commands. */
import { runCommand } from '../../../dist/cli/command-tree.js';
import { quorateutl } from '../../../dist/cli/utl/quorateutl.js';

let err = '';
// The logs go to the standard error too.
process.stderr.write = (text) => {
  err += text;
  return true;
};

process.on('message', async (argv) => {
  let out = '';
  err = '';
  const output = {
    out(text) {
      out += text;
    },
    err(text) {
      err += text;
    },
  };
  const status = await runCommand(quorateutl, argv, output);
  process.send({ status, out, err });
});
