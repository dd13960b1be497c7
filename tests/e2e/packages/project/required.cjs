// Prints "ok" if `require` and `import` give the same things.
const { equal } = require('node:assert/strict');

async function main() {
  for (const name of [
    'quorate',
    'quorate/client',
    'quorate/recipes',
    'quorate/testing',
    'quorate/raft',
    'quorate-client',
  ]) {
    const required = require(name);
    for (const [key, value] of Object.entries(await import(name))) equal(required[key], value, `${key} of ${name}`);
  }
  console.log('ok');
}

void main();
