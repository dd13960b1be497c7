// Proves: every value in a displayed command reaches the program as one argument, and is never taken for a flag.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../bytes.js';
import { shellCommand, shellWord } from './shell-word.js';

test('arguments and flag values are quoted, and keep their order', () => {
  const command = shellCommand(
    'ctl add',
    'rack $(1)',
    { learner: true, urls: "a'b", no: false, none: undefined },
    7,
    '',
  );
  equal(command, `ctl add 'rack $(1)' --learner --urls='a'\\''b' 7 ''`);
});

test('arguments follow -- if one starts with a dash', () => {
  equal(shellCommand('ctl', 'a', '-b', { rev: -1 }), 'ctl --rev=-1 -- a -b');
  equal(shellCommand('ctl', '- b'), "ctl -- '- b'");
  equal(shellCommand('ctl', utf8('-\n')), "ctl -- $'-\\x0a'");
});

test('control characters and invalid UTF-8 are escaped', () => {
  equal(shellWord("é\x1b'\u202e"), "$'é\\x1b\\x27\\xe2\\x80\\xae'");
  equal(shellWord(new Uint8Array([0x61, 0x5c, 0xe9])), "$'a\\x5c\\xe9'");
  equal(shellWord(utf8('é')), "'é'");
});

test('a leading = is quoted for zsh', () => equal(shellWord('=ls'), "'=ls'"));
