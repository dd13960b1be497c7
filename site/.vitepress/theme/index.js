// @ts-check
/// <reference lib="dom" />
import theme from 'vitepress/theme';
import './style.css';

// The search box would cut a pasted error after 64 characters, and has no setting for that.
globalThis.document?.addEventListener('focusin', () =>
  document.querySelector('#localsearch-input')?.removeAttribute('maxlength'),
);

export default theme;
