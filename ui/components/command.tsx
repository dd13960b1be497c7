import { useState } from 'preact/hooks';
import { connection } from '../api/access';
import { t } from '../app/texts';
import { withConnection } from './connection';

const copiedMs = 1500;

/** A button that copies `text`. It is hidden without the clipboard API, which requires TLS or localhost. */
export function CopyButton({ text, kind = '' }: { text: string; kind?: string }) {
  const [isCopied, setIsCopied] = useState(false);
  if (navigator.clipboard === undefined) return null;
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => {
        setIsCopied(true);
        setTimeout(() => setIsCopied(false), copiedMs);
      },
      () => setIsCopied(false),
    );
  return (
    <button type="button" class={kind} onClick={copy}>
      {isCopied ? t('Copied') : t('Copy')}
    </button>
  );
}

/** Where a word that fits on no line may wrap, in order of preference: before a value, and before a port. */
const breaks = [/(?<=[=,])/, /(?=:\d+(?:[,/']|$))/];

function Word({ text, level = 0 }: { text: string; level?: number }) {
  const at = breaks[level];
  return (
    <span class="word">
      {at === undefined ? text : text.split(at).map((part, i) => <Word key={i} text={part} level={level + 1} />)}
    </span>
  );
}

/** A copyable command line. Connection flags for this member and user are added to each `quoratectl` call. */
export function Command({ text }: { text: string }) {
  // A shell would truncate the argument at the NUL byte, and so address a different key.
  if (/\$'[^']*\\x00/.test(text))
    return <p class="quiet">{t('A key that contains a NUL byte cannot be passed on a command line.')}</p>;
  const pieces = withConnection(text, connection.value);
  return (
    <div class="command">
      <code>
        {pieces.map((piece, at) => (
          <span key={at} class={piece.isAdded ? 'added' : undefined}>
            {piece.text.split(/(\S+)/).map((part, i) => (i % 2 === 0 ? part : <Word key={i} text={part} />))}
          </span>
        ))}
      </code>
      <CopyButton text={pieces.map((piece) => piece.text).join('')} />
    </div>
  );
}
