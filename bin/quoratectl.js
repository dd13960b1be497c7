#!/usr/bin/env node
/**
 * People run this again and again in scripts, so it starts as quickly as Node can: from one bundled file, and without the
 * loader of ECMAScript modules, which takes 10 ms. After `tsc -b` alone, there is no current bundle.
 */
const { builtFolder, load } = require('./load.js');

const { openBundle } = bundled();
const argv = process.argv.slice(2);
const program = openBundle(process.env.ETCDCTL_API === '2' ? 'quoratectl-v2' : 'quoratectl');
if (program === undefined) void load('cli/programs').then(({ quoratectl }) => quoratectl(argv));
else void program.run().main(argv);

function bundled() {
  try {
    return require(`${builtFolder}/bundle/open-bundle.cjs`);
  } catch {
    return { openBundle() {} };
  }
}
