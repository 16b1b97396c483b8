import type { ActivityAnswer } from '../../answers.js';
import { ask, messageOf, Newest } from '../client.js';
import { countOf, formatBytes, formatNumber, h, link, sparkline } from '../dom.js';
import { draw, keyed } from '../draw.js';
import type { Part, Screen } from '../screen.js';
import { textNodes } from '../values.js';

const REFRESH_MS = 2000;
/** The maximum number of size samples that are shown. */
const SAMPLES_MAX = 150;

type Cell = Node | string | number;

/** Sizes, and who reads the store. It always shows the present. */
export class ActivityView implements Part {
  readonly element = h('section', { className: 'view activity', ariaLabel: 'Activity' });
  readonly #screen: Screen;
  readonly #loads: Newest;
  readonly #timer: ReturnType<typeof setInterval>;
  /** The bytes of each index since the view was opened. */
  readonly #bytes = new Map<string, number[]>();

  constructor(screen: Screen) {
    this.#screen = screen;
    const showError = (error: unknown): void => draw(this.element, h('p', { className: 'empty' }, messageOf(error)));
    this.#loads = new Newest(showError, this.element);
    this.#timer = setInterval(() => this.#load(), REFRESH_MS);
    this.#load();
  }

  update(): void {
    // This view refreshes on its own timer.
  }

  close(): void {
    clearInterval(this.#timer);
    this.#loads.cancel();
  }

  #load(): void {
    this.#loads.refresh(async () => this.#show(await ask('activity')));
  }

  #show(activity: ActivityAnswer): void {
    const { projections, builds, pins } = activity;
    const building = builds.map(({ table, index, done, of }) => [
      `${table}.${index}`,
      `${formatNumber(done)} of ${formatNumber(of)}`,
    ]);
    draw(
      this.element,
      ...this.#sizes(activity),
      ...list(
        'Subscribers',
        'Nobody reads the changes of this store.',
        ['who', 'as', 'at batch', 'behind'],
        activity.subscribers.map((one) => [one.label, kindWithFault(one), one.offset, one.lag]),
      ),
      ...list(
        'Projections',
        'The program has shown none here.',
        ['projection', 'at batch', 'behind', 'state'],
        projections.map((one) => this.#projection(one)),
      ),
      ...list(
        'What holds history',
        'Nothing: old states are dropped as the store was told.',
        ['who', 'as', 'at batch', 'for', 'memory'],
        pins.map(({ label, kind, offset, ageMs, bytes }) => [
          label,
          kind,
          offset,
          formatAge(ageMs),
          formatBytes(bytes),
        ]),
      ),
      ...(building.length === 0 ? [] : list('Indexes being built', '', ['index', 'rows'], building)),
    );
  }

  #sizes({ tables, logBytes, head, floor, pinnedBytes }: ActivityAnswer): readonly Node[] {
    const rows = tables.flatMap(({ name, rows: count, past, bytes, history, indexes }) => [
      [
        h('strong', {}, ...textNodes(name)),
        count,
        past,
        sparkline(history, `rows of ${name} over the log`),
        formatBytes(bytes),
      ],
      ...indexes.map((index): Cell[] => {
        const samples = this.#sample(`${name} ${index.name}`, index.bytes);
        return [
          h('span', { className: 'index' }, ...textNodes(index.name)),
          index.entries,
          '',
          sparkline(samples, `bytes of ${index.name}`),
          formatBytes(index.bytes),
        ];
      }),
    ]);
    const pinned = pinnedBytes === 0 ? '' : `, of which ${formatBytes(pinnedBytes)} are kept only for slow readers`;
    const log = `${countOf(head - floor + 1, 'batch', 'batches')}, ${formatBytes(logBytes)}${pinned}`;
    return [
      ...list('Tables and indexes', 'There are no tables.', ['', 'rows', 'old versions', 'over time', 'memory'], rows),
      h('p', { className: 'dim' }, `The log has ${log}.`),
    ];
  }

  #sample(name: string, value: number): readonly number[] {
    const samples = [...(this.#bytes.get(name) ?? [value]), value].slice(-SAMPLES_MAX);
    this.#bytes.set(name, samples);
    return samples;
  }

  #projection({ name, head, lag, failure, parked }: ActivityAnswer['projections'][number]): readonly Cell[] {
    if (failure !== undefined) return [name, head, lag, h('span', { className: 'delete' }, `stopped: ${failure}`)];
    const links = parked.map(({ offset, error }) =>
      link(`#${formatNumber(offset)}`, error, () => this.#screen.go({ batch: offset, row: '' })),
    );
    const state =
      parked.length === 0 ? 'follows' : `skipped ${countOf(parked.length, 'batch', 'batches')} that failed:`;
    return [name, head, lag, h('span', {}, state, ...links.flatMap((batch) => [' ', batch]))];
  }
}

function list(
  title: string,
  empty: string,
  columns: readonly string[],
  rows: readonly (readonly Cell[])[],
): readonly Node[] {
  if (rows.length === 0) return [h('h2', {}, title), h('p', { className: 'dim' }, empty)];
  const cell = (value: Cell): HTMLElement =>
    typeof value === 'number'
      ? h('td', { className: 'number' }, formatNumber(value))
      : h('td', {}, ...(typeof value === 'string' ? textNodes(value) : [value]));
  const heading = (name: string, i: number): HTMLElement =>
    h('th', { scope: 'col', className: rows.some((row) => typeof row[i] === 'number') ? 'number' : '' }, name);
  const head = h('tr', {}, ...columns.map(heading));
  const lines = rows.map((row) => h('tr', {}, ...row.map(cell)));
  const body = h('tbody', {}, ...lines.map((line) => keyed(line.cells[0]!.textContent, line)));
  return [h('h2', {}, title), keyed(title, h('table', {}, h('thead', {}, head), body))];
}

function formatAge(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

function kindWithFault({ kind, isStopped, parked }: ActivityAnswer['subscribers'][number]): string {
  if (isStopped === true) return `${kind} (stopped)`;
  return parked === undefined ? kind : `${kind} (${formatNumber(parked)} parked)`;
}
