import { useState } from 'preact/hooks';
import { t } from './texts';

const thanksMs = 1500;

/** Without TLS, browsers let a page copy only on localhost. There is no button then, and the text can be selected. */
export function CopyButton({ text, kind = '' }: { text: string; kind?: string }) {
  const [isCopied, setIsCopied] = useState(false);
  if (navigator.clipboard === undefined) return null;
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => {
        setIsCopied(true);
        setTimeout(() => setIsCopied(false), thanksMs);
      },
      () => setIsCopied(false),
    );
  return (
    <button type="button" class={kind} onClick={copy}>
      {isCopied ? t('Copied') : t('Copy')}
    </button>
  );
}

/** A command line to copy. */
export function Command({ text }: { text: string }) {
  // A shell would cut the word there, and so name another key.
  if (/\$'[^']*\\x00/.test(text)) return <p class="quiet">{t('No shell can pass on a key with a zero byte.')}</p>;
  return (
    <div class="command">
      <code>{text}</code>
      <CopyButton text={text} />
    </div>
  );
}
