import type { SeriesPoint } from '../../answers.js';
import { dim, formatNumber, h, svg } from '../dom.js';
import { textNodes, timeNode } from '../values.js';

/** As many as one result can have. There are more only if the lines change through time. */
const LINES_MAX = 50;

/** A time series chart, with a cursor at the selected offset. For keyboard users, it is a slider over its points. */
export class LineChart {
  readonly #plot = h('div', { className: 'plot', role: 'slider', tabIndex: 0, ariaLabel: 'Point of the chart' });
  readonly #legend = h('p', { className: 'legend' });
  readonly #cursor = svg('line', { class: 'cursor', y1: '0', y2: '100%' });
  readonly element = h('div', { hidden: true }, this.#plot, this.#legend);
  readonly #go: (offset: number) => void;
  readonly #timeOf: (point: SeriesPoint) => string;
  #points: readonly SeriesPoint[] = [];
  #lines: readonly string[] = [];
  #offset = 0;
  /** The point of the cursor; -1 if the moment is before the first one. */
  #index = -1;

  /** @param go moves the page to an offset */
  constructor(go: (offset: number) => void, inUtc: boolean) {
    this.#go = go;
    this.#timeOf = ({ at }) => (inUtc ? new Date(at).toISOString() : timeNode(at).textContent);
    this.#plot.onclick = (event) => this.#choose(this.#indexAt(event));
    this.#plot.onpointermove = (event) => this.#describe(this.#indexAt(event));
    this.#plot.onpointerleave = () => this.#describe(this.#index);
    this.#plot.onkeydown = (event) => this.#press(event);
  }

  show(points: readonly SeriesPoint[]): void {
    this.#points = points;
    this.#lines = [...new Set(points.flatMap(({ values }) => values.map(([line]) => line)))];
    this.#index = -1;
    this.element.hidden = this.#lines.length === 0;
    if (this.#lines.length > 0) this.#plot.replaceChildren(this.#drawing());
    Object.assign(this.#plot, { ariaValueMin: '0', ariaValueMax: String(points.length - 1) });
    this.moveTo(this.#offset);
  }

  /** Moves the cursor to the last point at or before an offset, unless its current point has that offset. */
  moveTo(offset: number): void {
    this.#offset = offset;
    if (this.#points[this.#index]?.offset !== offset)
      this.#index = this.#points.findLastIndex((point) => point.offset <= offset);
    const point = this.#points[this.#index];
    for (const end of ['x1', 'x2']) this.#cursor.setAttribute(end, `${point === undefined ? 0 : this.#x(point)}%`);
    this.#describe(this.#index);
    this.#plot.ariaValueNow = String(Math.max(0, this.#index));
    this.#plot.ariaValueText = [...this.#legend.children].map(({ textContent }) => textContent).join(', ');
  }

  #drawing(): Element {
    const points = this.#points;
    const lines = this.#lines.slice(0, LINES_MAX);
    const ticks = ticksOf(lines.flatMap((line) => points.flatMap((point) => valueOf(point, line) ?? [])));
    const y = (value: number): number => 100 - ((value - ticks[0]!) / (ticks.at(-1)! - ticks[0]!)) * 100;
    const levels = ticks.flatMap((tick) => [
      svg('line', { x2: '100%', y1: `${y(tick)}%`, y2: `${y(tick)}%` }),
      svg('text', { x: '-8', y: `${y(tick)}%`, dy: '0.35em', 'text-anchor': 'end' }, shortNumber(tick)),
    ]);
    const times = Object.entries({ start: points[0]!, end: points.at(-1)! }).map(([anchor, point]) =>
      svg('text', { x: `${this.#x(point)}%`, y: '100%', dy: '1.4em', 'text-anchor': anchor }, this.#timeOf(point)),
    );
    const paths = lines.map((line, i) => svg('path', { ...styleOf(i), d: this.#path(line, y) }));
    // Only the lines are stretched, so that the text keeps its shape at any width.
    const stretched = svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none' }, ...paths);
    const axes = [...levels, ...times.slice(0, points.length)];
    return svg('svg', { 'aria-hidden': 'true' }, ...axes, stretched, this.#cursor);
  }

  /** A line has a gap where it has no value. `h0` makes a dot of a point without neighbours. */
  #path(line: string, y: (value: number) => number): string {
    const values = this.#points.map((point) => valueOf(point, line));
    const steps = values.map((value, i) => {
      if (value === undefined) return '';
      const place = `${this.#x(this.#points[i]!).toFixed(2)},${y(value).toFixed(2)}`;
      return values[i - 1] === undefined ? `M${place}h0` : `L${place}`;
    });
    return steps.join('');
  }

  /** The horizontal position of a point, in percent of the width. */
  #x({ at }: SeriesPoint): number {
    const start = this.#points[0]!.at;
    return ((at - start) / Math.max(1, this.#points.at(-1)!.at - start)) * 100;
  }

  #indexAt({ clientX }: MouseEvent): number {
    const { left, width } = this.#plot.getBoundingClientRect();
    const distances = this.#points.map((point) => Math.abs(this.#x(point) - ((clientX - left) / width) * 100));
    return distances.indexOf(Math.min(...distances));
  }

  /** Shows the values of a point in the legend. */
  #describe(index: number): void {
    const point = this.#points[index];
    const entries = this.#lines.slice(0, LINES_MAX).map((line, i) => {
      const value = point && valueOf(point, line);
      const key = svg('svg', {}, svg('path', { ...styleOf(i), d: 'M1,5h22' }));
      return h(
        'span',
        {},
        key,
        ...textNodes(line),
        ' ',
        h('strong', {}, value === undefined ? '–' : `${Math.abs(value) < 2 ** 53 ? '' : '≈'}${formatNumber(value)}`),
      );
    });
    const others = this.#lines.length - LINES_MAX;
    this.#legend.replaceChildren(
      point === undefined ? dim('Before the first point') : dim(this.#timeOf(point), ` #${formatNumber(point.offset)}`),
      ...entries,
      ...(others > 0 ? [dim(`${others} more not drawn: narrow the statement with WHERE`)] : []),
    );
  }

  #press(event: KeyboardEvent): void {
    const last = this.#points.length - 1;
    const step = event.shiftKey ? 10 : 1;
    const targets: Readonly<Record<string, number>> = {
      ArrowLeft: this.#index - step,
      ArrowRight: this.#index + step,
      Home: 0,
      End: last,
    };
    const target = targets[event.key];
    if (target === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    // Keep the event from the page's global handler, where the same keys step through batches.
    event.stopPropagation();
    this.#choose(Math.max(0, Math.min(last, target)));
  }

  #choose(index: number): void {
    const { offset } = this.#points[index]!;
    this.#index = index;
    this.moveTo(offset);
    this.#go(offset);
  }
}

/** The style sheet has styles for the first lines. The others get hues that are far apart. */
function styleOf(line: number): Readonly<Record<string, string>> {
  return { class: `line-${line}`, stroke: `hsl(${line * 137.5} 65% 50%)` };
}

function valueOf({ values }: SeriesPoint, line: string): number | undefined {
  return values.find(([name]) => name === line)?.[1];
}

/** A few round numbers that span 0 and all values. */
function ticksOf(values: readonly number[]): readonly number[] {
  const low = Math.min(0, ...values);
  const high = Math.max(0, ...values);
  if (low === high) return [0, 1];
  const least = Math.max((high - low) / 4, values.every(Number.isInteger) ? 1 : 0);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
  const first = Math.floor(low / step);
  return Array.from({ length: Math.ceil(high / step) - first + 1 }, (_, i) => (first + i) * step);
}

function shortNumber(value: number): string {
  const notation = value !== 0 && Math.abs(value) < 0.001 ? 'scientific' : 'compact';
  return value.toLocaleString('en', { notation, maximumSignificantDigits: 3 });
}
