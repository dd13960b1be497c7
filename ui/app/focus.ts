/**
 * Keeps the focus on the page. If the element that has it disappears, a browser drops it, and `Tab` begins at the top
 * again. Here it goes back to what has opened the dialog or the editor, or else to the page. It never goes to a neighbour,
 * which might be a dangerous button.
 */
export function keepFocus(): void {
  let focused: HTMLElement | undefined;
  let opener: HTMLElement | undefined;
  addEventListener('focusin', ({ target }) => {
    if (!(target instanceof HTMLElement)) return;
    focused = target;
    if (target.closest('dialog, .editor, .login') === null) opener = target;
  });
  const isLost = () => document.activeElement === document.body && focused?.isConnected === false;
  new MutationObserver(() => {
    if (isLost()) document.querySelector<HTMLElement>('.login input')?.focus();
    if (isLost()) opener?.focus({ preventScroll: true });
    if (isLost()) document.querySelector('main')?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}

/** The `ref` of an element that takes the focus when it appears. `autofocus` works only once for a document. */
export const takeFocus = (element: HTMLElement | null): void => element?.focus();
