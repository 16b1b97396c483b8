import type { SeriesPoint } from '../../answers.js';
import { ask, type RequestValues } from '../client.js';
import { button, countOf, h } from '../dom.js';
import type { Part, Screen } from '../screen.js';
import { textNodes } from '../values.js';
import { LineChart } from './line-chart.js';

/** In ms, longest first. */
const UNITS = { week: 604_800_000, day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000, millisecond: 1 };

/** Loads numbers through time, and draws them as they arrive. New batches are drawn only on request. */
export class ChartPanel implements Part {
  readonly element: HTMLElement;
  /** Opens and closes the panel. */
  readonly toggle = button('Chart', 'Draw it through time', () =>
    this.#screen.go({ chart: !this.#screen.place.chart }),
  );
  readonly #screen: Screen;
  readonly #subject: () => RequestValues | undefined;
  readonly #chart: LineChart;
  readonly #status = h('span', { className: 'dim', role: 'status' });
  readonly #every = h('select', { ariaLabel: 'Interval', title: 'A short interval shows only the newest part' });
  readonly #stop = button('Stop', '', () => (this.#loading === undefined ? void this.#draw() : this.#loading.abort()));
  #loading: AbortController | undefined;
  /** Identifies the data that the chart shows. */
  #drawn = '';

  /** @param subject returns the parameters that say what to draw; undefined if there is nothing */
  constructor(screen: Screen, subject: () => RequestValues | undefined) {
    this.#screen = screen;
    this.#subject = subject;
    this.#chart = new LineChart((at) => screen.go({ at }), screen.place.view === 'sql');
    this.#every.append(
      h('option', { value: '' }, 'All batches'),
      ...Object.entries(UNITS)
        .filter(([, ms]) => ms >= UNITS.second)
        .map(([unit, ms]) => h('option', { value: String(ms) }, `By ${unit}`)),
    );
    this.#every.onchange = () => void this.#draw();
    const controls = h('div', { className: 'controls' }, this.#status, this.#every, this.#stop);
    this.element = h('section', { className: 'chart', ariaLabel: 'Chart' }, controls, this.#chart.element);
  }

  update(): void {
    const { place, historyId, offset } = this.#screen;
    const subject = place.chart ? this.#subject() : undefined;
    this.toggle.ariaPressed = String(place.chart);
    this.element.hidden = subject === undefined;
    this.#chart.moveTo(offset);
    const drawn = JSON.stringify([subject, historyId]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    if (subject === undefined) this.close();
    else void this.#draw();
  }

  close(): void {
    this.#loading?.abort();
  }

  async #draw(): Promise<void> {
    this.close();
    const loading = new AbortController();
    this.#loading = loading;
    this.#stop.textContent = 'Stop';
    this.#status.textContent = 'Drawing…';
    this.#chart.show([]);
    const outcome = await this.#load(loading.signal).catch((error: unknown) =>
      loading.signal.aborted ? 'Stopped before the newest batch.' : (error as Error).message,
    );
    if (this.#loading !== loading) return;
    this.#loading = undefined;
    this.#stop.textContent = 'Draw again';
    this.#status.replaceChildren(...textNodes(outcome));
  }

  /** Loads and draws the points, and returns the chart's status text. */
  async #load(signal: AbortSignal): Promise<string> {
    const asked = { ...this.#subject(), every: this.#every.value };
    const points: SeriesPoint[] = [];
    let beginning = '';
    for (let next: RequestValues = {}; ;) {
      const answer = await ask('series', { ...asked, ...next }, signal);
      if ('problem' in answer) return answer.problem.split('\n')[0]!;
      points.push(...answer.points);
      this.#chart.show(points);
      this.#chart.moveTo(this.#screen.offset);
      if (answer.builtAt !== undefined) beginning = `A projection cannot be read before batch ${answer.builtAt}. `;
      if (answer.isCut) beginning = 'Only the newest part: choose a longer interval for the rest. ';
      if (answer.next === undefined) return beginning + describe(points, answer.every);
      ({ next } = answer);
    }
  }
}

function describe(points: readonly SeriesPoint[], every: number): string {
  if (points.every(({ values }) => values.length === 0)) return 'The result has no numbers to draw.';
  const [unit, ms] = Object.entries(UNITS).find(([, length]) => every % length === 0)!;
  return `${countOf(points.length, 'point')}, ${countOf(every / ms, unit)} apart. Click on one to go there.`;
}
