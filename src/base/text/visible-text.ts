/**
 * Escapes untrusted text for display. A terminal obeys control characters: they can clear the screen, forge lines, or
 * reverse the text that follows. Here they become escapes as Go writes them: `\n`, `\x1b`, `\u202e`.
 *
 * Everything else stays as it is, including backslashes. So text that is already safe does not change.
 */
import { escapeBytes, escapeOf, unicodeEscape } from './go-text.js';

/** Matches C0, DEL and C1 controls, bidi controls, line and paragraph separators, and lone surrogates. */
const controls = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}\p{Cs}]/gu;

/** Escapes a key, a value, a name or a URL, so that it takes one line. Bytes that are not UTF-8 become `\xe9`. */
export function visibleText(stored: string | Uint8Array): string {
  return typeof stored === 'string' ? stored.replace(controls, escapeOf) : escapeBytes(stored, controls);
}

/** Escapes a message of ours that may quote stored text. Line breaks and tabs are kept. */
export function visibleLines(message: string): string {
  return message.replace(controls, (char) => (char === '\n' || char === '\t' ? char : escapeOf(char)));
}

/** Escapes JSON without changing its meaning. `JSON.stringify` escapes only the controls below U+0020. */
export function visibleJson(json: string): string {
  return json.replace(controls, (char) => (char < ' ' ? char : unicodeEscape(char.charCodeAt(0))));
}
