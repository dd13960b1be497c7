/**
 * Restores the focus when the focused element is removed. Browsers would drop it, so that `Tab` restarts at the top.
 * The focus returns to the element that opened the dialog or editor, or else to the page. It never moves to a
 * neighbour, which could be a destructive button.
 */
export function keepFocus(): void {
  let focused: HTMLElement | undefined;
  let opener: HTMLElement | undefined;
  let beforeLogin: HTMLElement | undefined;
  addEventListener('focusin', ({ target }) => {
    if (!(target instanceof HTMLElement)) return;
    focused = target;
    if (target.closest('.login') === null) beforeLogin = target;
    if (target.closest('dialog, .editor') === null) opener = target;
  });
  const isLost = () => document.activeElement === document.body && focused?.isConnected === false;
  new MutationObserver(() => {
    if (isLost()) document.querySelector<HTMLElement>('.login input')?.focus();
    if (isLost() && focused?.closest('.login')) beforeLogin?.focus({ preventScroll: true });
    if (isLost()) opener?.focus({ preventScroll: true });
    if (isLost()) document.querySelector('main')?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}

/** A `ref` that focuses its element on mount. `autofocus` works only once per document. */
export const takeFocus = (element: HTMLElement | null): void => element?.focus();
