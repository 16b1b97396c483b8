import type { MomentInfo } from '../../answers.js';
import { ask, messageOf } from '../client.js';
import { button, dim, formatNumber, h, iconButton, link, setIcon } from '../dom.js';
import { draw } from '../draw.js';
import { ZONE, type Part, type Screen } from '../screen.js';
import { metaNodes, summaryNodes, timeNode } from '../values.js';

/** Time between two steps when playing, in ms. */
const STEP_MS = 300;
const SPEEDS = [1, 10, 100, 1000, 10_000];
const MARKS_MAX = 500;

/** Moves the whole page through time. */
export class TimeBar implements Part {
  readonly element: HTMLElement;
  readonly #screen: Screen;
  readonly #slider = h('input', {
    type: 'range',
    step: '1',
    ariaLabel: 'Moment',
    title: 'Drag, or use the arrow keys',
  });
  readonly #marks = h('div', { className: 'marks' });
  readonly #position = h('span', { className: 'position' });
  readonly #newest = button('Newest', 'Follow the newest batch (End)', () => this.#screen.go({ at: undefined }));
  readonly #play = iconButton('play', 'Play (space)', () => this.togglePlay());
  readonly #speed = h('select', { title: 'Batches per step', ariaLabel: 'Batches per step' });
  readonly #goTo = h('input', { type: 'text', placeholder: 'Go to batch or time', ariaLabel: 'Go to batch or time' });
  readonly #line = h('p', { className: 'line' });
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor(screen: Screen) {
    this.#screen = screen;
    this.#slider.oninput = () => screen.go({ at: Number(this.#slider.value) });
    this.#speed.append(...SPEEDS.map((speed) => h('option', { value: String(speed) }, `× ${formatNumber(speed)}`)));
    const form = h('form', { onsubmit: (event) => this.#submit(event) }, this.#goTo);
    this.element = h(
      'section',
      { className: 'time', ariaLabel: 'Time' },
      h(
        'div',
        { className: 'controls' },
        iconButton('back', 'One batch back (←)', () => this.step(-1)),
        this.#play,
        iconButton('forward', 'One batch forward (→)', () => this.step(1)),
        this.#speed,
      ),
      h('div', { className: 'track' }, this.#marks, this.#slider),
      this.#position,
      this.#newest,
      form,
      this.#line,
    );
  }

  update(): void {
    const { bounds, offset, place } = this.#screen;
    const { floor, head } = bounds;
    Object.assign(this.#slider, { min: String(floor - 1), max: String(head), disabled: head < floor });
    this.#slider.value = String(offset);
    this.#slider.ariaValueText = `batch ${offset}`;
    // At "Newest", `show` draws the number, since its batch can be another than `head`.
    if (place.at !== undefined) this.#showPosition(offset, head);
    this.#newest.ariaPressed = String(place.at === undefined);
    if (place.at === undefined || offset >= head) this.#stop();
  }

  /** Shows what the batch of this moment did. */
  show({ batch, offset, head }: MomentInfo): void {
    if (this.#screen.place.at === undefined) this.#showPosition(offset, head);
    if (batch === undefined) {
      draw(this.#line, dim(offset === 0 ? 'Before the first batch' : 'The oldest state that is kept'));
      return;
    }
    const open = link('Open batch', 'Show its rows before and after', () =>
      this.#screen.go({ batch: batch.offset, row: '' }),
    );
    draw(this.#line, timeNode(batch.at), open, ...metaNodes(batch.meta), ...summaryNodes(batch, true));
  }

  /** Shows why the batch of this moment is unknown. */
  showError(error: unknown): void {
    this.#showPosition(this.#screen.offset, this.#screen.bounds.head);
    draw(this.#line, dim(messageOf(error)));
  }

  #showPosition(offset: number, head: number): void {
    draw(this.#position, h('strong', {}, `#${formatNumber(offset)}`), dim(` of ${formatNumber(head)}`));
  }

  /** Marks the batches that changed the open row. */
  mark(offsets: readonly number[]): void {
    const { floor, head } = this.#screen.bounds;
    const shown = offsets.slice(0, MARKS_MAX).map((offset) => {
      const mark = h('i');
      mark.style.left = `${((offset - floor + 1) / Math.max(1, head - floor + 1)) * 100}%`;
      return mark;
    });
    this.#marks.replaceChildren(...shown);
  }

  step(batches: number): void {
    const { bounds, offset } = this.#screen;
    const next = Math.max(bounds.floor - 1, Math.min(bounds.head, offset + batches));
    if (next !== offset) this.#screen.go({ at: next });
  }

  togglePlay(): void {
    if (this.#timer !== undefined) return this.#stop();
    const { bounds, offset } = this.#screen;
    if (offset === bounds.head) this.#screen.go({ at: bounds.floor - 1 });
    this.#timer = setInterval(() => this.step(Number(this.#speed.value)), STEP_MS);
    setIcon(this.#play, 'pause', 'Pause (space)');
  }

  #stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    setIcon(this.#play, 'play', 'Play (space)');
  }

  #submit(event: Event): void {
    event.preventDefault();
    this.#goToText(this.#goTo.value.trim()).then(
      () => (this.#goTo.value = ''),
      (error: unknown) => this.#screen.fail(error),
    );
  }

  async #goToText(text: string): Promise<void> {
    if (/^#?(\d+|\d{1,3}(,\d{3})+)$/.test(text)) {
      const at = Number(text.replace(/\D/g, ''));
      const { floor, head } = this.#screen.bounds;
      if (at < floor - 1 || at > head) throw new Error(`There is no batch ${at}: enter ${floor - 1} to ${head}.`);
      this.#screen.go({ at });
    } else if (text !== '') {
      const { offset, batchesAtTime = 0 } = await ask('moment', { time: text, zone: ZONE });
      this.#screen.go({ at: offset });
      if (batchesAtTime > 1)
        this.#screen.tell(`${formatNumber(batchesAtTime)} batches have this time. This is the last.`);
    }
  }
}
