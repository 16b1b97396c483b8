// A click is lost if its target moves between press and release, so answers wait while the pointer is down.

let released = Promise.resolve();
let release = (): void => undefined;

addEventListener('pointerdown', ({ button, target }) => {
  // The slider needs answers while it is dragged, and an open `select` reports no release.
  if (button !== 0 || (target as Element).closest('input, select') !== null) return;
  release();
  released = new Promise((resolve) => (release = () => void setTimeout(resolve)));
});
for (const type of ['pointerup', 'pointercancel', 'contextmenu', 'blur']) addEventListener(type, () => release());

/** Resolves when the pointer is up, and its click has been handled. */
export function whenReleased(): Promise<void> {
  return released;
}
