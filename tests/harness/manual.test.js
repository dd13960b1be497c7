// Proves: a block of a how-to guide, once pasted, never reaches a destructive command after an earlier one has failed.
// The tests of the procedures know every section that has commands.
import { deepEqual } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { blocksOf, pages, textOf } from '../../tools/docs/code-blocks.js';
import { shellBlocksOf } from './manual.js';

/** Starting a server counts, because on a missing directory it founds an empty cluster. */
const destructive = new RegExp(
  [
    '(^|[&|;] *)(mv|rm|rmdir|chown|kill|quorate|etcd) ',
    'quoratectl .*\\b(del|(?<!-)compaction|member (remove|update)|auth enable|finalize|downgrade|restore|revoke)\\b',
    'utl (snapshot restore|backup restore|revert)',
    'kubectl delete|helm (uninstall|upgrade|rollback)|kubeadm join|systemctl (restart|stop|disable)|apt (purge|remove)',
  ].join('|'),
);
/** Definitions and plain assignments. */
const cannotFail = /^(\w+\(\) \{|(export )?\w+=[^$]*$)/;

/** The statements that a shell runs one after the other, whatever their status. */
function statementsOf(code) {
  const joined = code
    .replace(/<<'(\w+)'(.*)\n[\s\S]*?\n\1\n/g, '$2\n')
    .replace(/^(\w+\(\) \{)\n[\s\S]*?\n\}$/gm, '$1')
    .replace(/(\\|&&|\|)\n\s*/g, (_, end) => (end === '\\' ? '' : `${end} `));
  return joined.split('\n').filter((line) => line.trim() !== '');
}

function unguardedIn(code) {
  const statements = statementsOf(code).filter((each) => !cannotFail.test(each));
  return statements.slice(1).filter((each) => destructive.test(each));
}

test('a destructive command is found unless it depends on all earlier ones', () => {
  deepEqual(unguardedIn('quorateutl export a \\\n  --data-dir b\nmv a c &&\n  mv b a\n'), ['mv a c && mv b a']);
  deepEqual(unguardedIn('id=$(false)\nquoratectl member remove $id\n'), ['quoratectl member remove $id']);
  deepEqual(unguardedIn("A=b\ncat > f <<'EOF' &&\nrm x\nEOF\n  mv f g\nquoratectl doctor\n"), []);
});

test('the blocks of the how-to guides stop before a destructive command', () => {
  const blocks = pages.filter((page) => page.startsWith('docs/how-to/')).flatMap((page) => blocksOf(page));
  const scripts = blocks.filter(({ language }) => language === 'sh');
  deepEqual(
    scripts.flatMap(({ place, code }) => unguardedIn(code).map((statement) => `${place}: ${statement}`)),
    [],
  );
});

test('each section with commands for recovery, a restore or membership is followed by a test', () => {
  const procedures = readdirSync(new URL('../e2e/procedures', import.meta.url)).map((name) => `e2e/procedures/${name}`);
  const code = [...procedures, 'chaos/repair-harm.test.js'].map((path) => textOf(`tests/${path}`)).join('');
  const sections = ['recovery.md', 'restore.md', 'members.md'].flatMap((page) => [...shellBlocksOf(page)]);
  const isFollowed = ([heading, { length }]) => length === 0 || new RegExp(`${heading}['"], ${length}\\)`).test(code);
  deepEqual(
    sections.filter((section) => !isFollowed(section)).map(([heading]) => heading),
    [],
  );
});
