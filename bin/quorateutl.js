#!/usr/bin/env node
const { load } = require('./load.js');

void load('cli/programs').then(({ quorateutl }) => quorateutl(process.argv.slice(2)));
