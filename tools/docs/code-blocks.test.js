// Proves: the command lines in the manual name real commands and flags, and its JSON and YAML parse. A block that is
// marked `text` is exempt.
import { deepEqual, doesNotThrow, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { blocksOf, pages, sessionOf, spansOf, textOf } from './code-blocks.js';
import { commandFaults } from './command-lines.js';

const blocks = pages.flatMap((page) => blocksOf(page));
const inLanguage = (...languages) => blocks.filter(({ language }) => languages.includes(language));
const shellBlocks = inLanguage('', 'sh', 'bash', 'shell', 'console');

test('wrong commands and flags are found wherever a script has them', () => {
  const wrong = [
    'quoratectl membr list',
    'until quoratectl endpoint helth; do sleep 1; done',
    'id="$(node bin/quoratectl.js member list --leaner)"',
    'A=b quorateutl snapshot restore a.db \\\n  --datadir x',
    'docker exec a etcdctl get -z',
    'npm start -- dev -- --snapshots=5',
    'quorate --name a --pre-vote --nme b 2> log &',
    'quorate gateway begin',
    'ETCDCTL_API=2 quoratectl put a b',
  ];
  for (const script of wrong) deepEqual([script, commandFaults(script).length], [script, 1]);
  const right =
    "quoratectl -w json compact REVISION # --no\nquoratectl lock a -- ls -l | cut -d ' '\nquorate ... $FLAGS";
  deepEqual(commandFaults(right), []);
});

test('command lines in blocks name real commands and flags', () => {
  ok(shellBlocks.length > 100);
  const faults = shellBlocks.flatMap(({ place, code }) => {
    const script = /^\$ /m.test(code) ? sessionOf(code).map(({ command }) => command) : [code];
    return commandFaults(script.join('\n')).map((fault) => `${place}: ${fault}`);
  });
  deepEqual(faults, []);
});

test('shell blocks can be pasted into zsh, unless their page asks for bash', () => {
  // At zsh's prompt, a comment becomes arguments, and a variable stays one word.
  const needsBash = /(^|\s)#|^\s*\$\w+ |\$\w*FLAGS\b/m;
  const faults = shellBlocks.filter(({ place, code }) => {
    const typed = /^\$ /m.test(code)
      ? sessionOf(code)
          .map(({ command }) => command)
          .join('\n')
      : code;
    const unquoted = typed.replace(/'[^']*'|"[^"]*"/g, '');
    return needsBash.test(unquoted) && !/\b(in|needs?|use) bash\b/i.test(textOf(place.split(':')[0]));
  });
  deepEqual(
    faults.map(({ place }) => place),
    [],
  );
});

test('command lines in the text name real commands and flags, of either API', () => {
  const faults = pages.flatMap((page) =>
    spansOf(page)
      // Encrypted backup files are bound to a string of this form.
      .filter((span) => !/^quorate backup \d/.test(span))
      .filter((span) => commandFaults(span, true).length > 0)
      .flatMap((span) => commandFaults(span).map((fault) => `${page}: ${fault}`)),
  );
  deepEqual(faults, []);
});

test('the README, the tutorials and the guides import the client and the recipes from one package', () => {
  const faults = blocks.filter(
    ({ place, code }) =>
      /^(README|docs\/(tutorials|how-to)\/)/.test(place) && /['"]quorate\/(client|recipes)['"]/.test(code),
  );
  deepEqual(
    faults.map(({ place }) => place),
    [],
  );
});

test('JSON blocks parse, and so do lines of JSON in other blocks unless they are abridged', () => {
  for (const { place, code } of inLanguage('json')) doesNotThrow(() => JSON.parse(code), place);
  for (const { place, code } of shellBlocks)
    for (const line of code.match(/^\{".*$/gm) ?? [])
      if (!line.includes('...')) doesNotThrow(() => JSON.parse(line), place);
});

test('YAML blocks parse', () => {
  const faults = inLanguage('yaml', 'yml').flatMap(({ place, code }) =>
    parseAllDocuments(code).flatMap(({ errors }) => errors.map(({ message }) => `${place}: ${message}`)),
  );
  deepEqual(faults, []);
});
