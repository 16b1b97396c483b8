import { h } from './dom.js';
import type { Part, Screen } from './screen.js';
import type { TimeBar } from './screens/time-bar.js';

const KEYS: readonly (readonly [string, string])[] = [
  ['← →', 'one batch back or forward'],
  ['Shift ← →', 'a hundred batches'],
  ['Home End', 'the oldest state, the newest'],
  ['Space', 'play or pause'],
  ['/', 'filter, or write SQL'],
  ['↑ ↓ Enter', 'choose a row, open it'],
  ['Esc', 'close the row or batch, then leave the list'],
];

/** Handles the keys that work anywhere on the page. */
export function listenToKeys(screen: Screen, bar: TimeBar, view: () => Part | undefined): void {
  const actions: Readonly<Record<string, (event: KeyboardEvent) => void>> = {
    ArrowLeft: ({ shiftKey }) => bar.step(shiftKey ? -100 : -1),
    ArrowRight: ({ shiftKey }) => bar.step(shiftKey ? 100 : 1),
    Home: () => screen.go({ at: screen.bounds.floor - 1 }),
    End: () => screen.go({ at: undefined }),
    ' ': () => bar.togglePlay(),
    '/': () => (view() as { focusFilter?(): void } | undefined)?.focusFilter?.(),
    '?': showKeys,
    Escape: ({ target }) => {
      // A list stands still while one of its rows has the focus.
      if (screen.place.row === '' && screen.place.batch === undefined) (target as HTMLElement).blur();
      else screen.go({ row: '', batch: undefined });
    },
  };
  addEventListener('keydown', (event) => {
    const { key, target, ctrlKey, metaKey, altKey } = event;
    const element = target as HTMLElement;
    const isSlider = element.matches('[type=range]');
    if (element.closest('dialog') !== null || ctrlKey || metaKey || altKey) return;
    if (key === 'Escape' && element.matches('input, textarea')) return element.blur();
    if (!isSlider && element.matches('input, select, textarea')) return;
    if (key === ' ' && element.matches('button')) return;
    if (!Object.hasOwn(actions, key)) return;
    event.preventDefault();
    actions[key]!(event);
  });
}

export function showKeys(): void {
  const list = h('dl', {}, ...KEYS.flatMap(([key, what]) => [h('dt', {}, h('kbd', {}, key)), h('dd', {}, what)]));
  const close = h('form', { method: 'dialog' }, h('button', {}, 'Close'));
  const dialog = h('dialog', { className: 'keys', ariaLabel: 'Keys', onclose: () => dialog.remove() }, list, close);
  document.body.append(dialog);
  dialog.showModal();
}
