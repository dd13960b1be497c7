/**
 * Keeps the focus on the page. If the element that has it disappears, a browser drops it, and `Tab` begins at the top
 * again. Here it goes back to where it was before.
 */
const trailMax = 100;

/** The elements that had the focus, newest first. */
let trail: HTMLElement[] = [];

export function keepFocus(): void {
  addEventListener('focusin', ({ target }) => {
    if (!(target instanceof HTMLElement)) return;
    trail = [target, ...trail.filter((each) => each !== target && each.isConnected)].slice(0, trailMax);
  });
  new MutationObserver(() => {
    if (document.activeElement === document.body && trail[0]?.isConnected === false) goBack();
  }).observe(document.body, { childList: true, subtree: true });
}

function goBack(): void {
  for (const element of [...trail, document.querySelector('main')]) {
    element?.focus({ preventScroll: true });
    if (document.activeElement === element) return;
  }
}

/** The `ref` of an element that takes the focus when it appears. `autofocus` works only once for a document. */
export const takeFocus = (element: HTMLElement | null): void => element?.focus();
