/**
 * Takes the drafts through the reload that follows a lost permission. Of a value that the user may no longer read, only
 * what they have typed is kept.
 */
import { binaryStringOf, fromBase64, toBase64, typedKey } from '../api/bytes';
import { mayRead, type Rights } from '../app/lost-access';
import { keepAcrossLostPermission } from '../app/session';
import { type Draft, drafts, isUnresolved, keepDraft, remnants } from './drafts';
import { KeyWriter } from './key-writer';
import type { Version } from './store';
import { beforeRewrite, typedParts } from './typing';

type PlainVersion = Omit<Version, 'key' | 'value'> & { readonly key: string; readonly value: string };
type PlainDraft = Omit<Draft, 'version' | 'writer' | 'theirs' | 'merging'> & {
  readonly version: PlainVersion | undefined;
};

/** Browsers store about five million characters for a tab. A draft beyond this keeps only its typed parts. */
const charactersMax = 4_000_000;

/** A conflict is left out, because the next save finds it again. */
function plainOf({ writer: _writer, theirs: _theirs, merging, ...draft }: Draft): PlainDraft {
  const open = isUnresolved(merging) ? merging : undefined;
  const version = open?.base ?? draft.version;
  return {
    ...draft,
    ...(open && { text: open.typed, typing: beforeRewrite(draft.typing, draft.text) }),
    version: version && { ...version, key: toBase64(version.key), value: toBase64(version.value) },
  };
}

function select(rights: Rights) {
  const complete: [id: string, draft: PlainDraft][] = [];
  const typed = new Map(remnants.value);
  let characters = 0;
  for (const [id, draft] of drafts.value) {
    const { source, typing, text } = draft;
    const plain = plainOf(draft);
    const { length } = JSON.stringify(plain);
    if (
      source === undefined ||
      (mayRead(rights, binaryStringOf(typedKey(source))) && characters + length <= charactersMax)
    ) {
      complete.push([id, plain]);
      characters += length;
      continue;
    }
    const parts = [typed.get(source) ?? [], typedParts(typing, text)].flat();
    if (parts.length > 0) typed.set(source, parts.join('\n'));
  }
  return { complete, typed: [...typed] };
}

export function keepDraftsAcrossLostPermission(): void {
  const { complete = [], typed = [] } = keepAcrossLostPermission(select) ?? {};
  remnants.value = new Map(typed);
  for (const [id, { version, ...draft }] of complete)
    keepDraft(id, {
      ...draft,
      version: version && { ...version, key: fromBase64(version.key), value: fromBase64(version.value) },
      writer: new KeyWriter(),
    });
}
