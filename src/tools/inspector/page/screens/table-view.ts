import type { RowsAnswer, ShownRow, TableInfo } from '../../answers.js';
import { ask, messageOf, Newest } from '../client.js';
import { countOf, formatNumber, h, link } from '../dom.js';
import { draw, fill } from '../draw.js';
import type { Place } from '../place.js';
import { ChartPanel } from './chart-panel.js';
import { RowGrid } from './row-grid.js';
import { listIdOf, openRow, rowAt, ZONE, type Part, type Screen } from '../screen.js';
import { textNodes } from '../values.js';

const LIMIT = 100;
/** A search that takes longer, in ms, shows what it has found so far. */
const PATIENCE_MS = 300;

/** The ids at the start of a load. */
interface LoadIds {
  readonly listId: string;
  readonly historyId: string;
}

/** The rows of a table, filtered, sorted, and page by page; or the list of event streams, filtered by name. */
export class TableView implements Part {
  readonly element: HTMLElement;
  readonly #screen: Screen;
  /** Undefined for the list of streams. */
  readonly #table: string | undefined;
  readonly #filter = h('input', {
    type: 'search',
    placeholder: 'Filter, such as queue = mail and priority >= 5',
    title:
      'A word or a text in quotes, in any case; or a case-sensitive condition with ' +
      '= != < <= > >= contains, is null, is missing, and, or, not. Key: /',
    ariaLabel: 'Filter',
    className: 'filter',
    spellcheck: false,
  });
  readonly #first = h(
    'button',
    { type: 'button', title: 'Go to the first moment when a row fulfilled the filter' },
    'First moment',
  );
  readonly #order = h('select', { ariaLabel: 'Order', title: 'Order' });
  readonly #status = h('span', { className: 'dim', role: 'status' });
  readonly #previous = h('button', { type: 'button' }, 'Previous');
  readonly #next = h('button', { type: 'button' }, 'Next');
  readonly #origin = h('p', { className: 'origin' });
  readonly #grid: RowGrid;
  readonly #chart: ChartPanel;
  readonly #loads: Newest;
  readonly #search: Newest = new Newest((error) => {
    this.#screen.fail(error);
    // A retry would move the page through time when the user no longer expects it.
    this.#search.cancel();
  });
  /** Identifies the page that is shown or being loaded. */
  #listed = '';
  /** The cursor of the next page; empty if there is none, or if it is not known yet. */
  #following = '';

  constructor(screen: Screen, table: string | undefined) {
    this.#screen = screen;
    this.#table = table;
    this.#chart = new ChartPanel(screen, () =>
      table === undefined ? undefined : { table, where: screen.place.where, zone: ZONE },
    );
    this.#grid = new RowGrid({
      keyFields: () => this.#info?.key ?? [],
      reload: () => this.update(),
      ...(table !== undefined && { sort: (field) => this.#sortBy(field) }),
      open: (key) => (table === undefined ? screen.go({ name: key, event: '' }) : openRow(screen, { table, key })),
      follow: (to) => openRow(screen, to),
    });
    this.#filter.onchange = () => screen.go({ where: this.#filter.value.trim() });
    this.#filter.oninput = () => {
      this.#first.disabled = this.#filter.value.trim() === '';
      // The button that clears a search box causes no `change` event.
      if (this.#filter.value === '' && screen.place.where !== '') screen.go({ where: '' });
    };
    this.#first.onclick = () => this.#search.run((isStale) => this.#findFirst(isStale));
    this.showSchema();
    this.#first.hidden = this.#chart.toggle.hidden = table === undefined;
    if (table === undefined) this.#filter.placeholder = this.#filter.title = 'A part of the name';
    this.#order.onchange = () => screen.go({ index: this.#order.value, sort: '', reverse: false });
    this.#previous.onclick = () => this.#turn(cursorsOf(screen.place).slice(0, -1));
    this.#next.onclick = () => {
      if (this.#following !== '') this.#turn([...cursorsOf(screen.place), this.#following]);
    };
    const bar = h('div', { className: 'bar' }, this.#filter, this.#first, this.#chart.toggle, this.#order);
    const pages = h('footer', {}, this.#status, this.#previous, this.#next);
    this.element = h(
      'section',
      { className: 'view', ariaLabel: table ?? 'Streams' },
      this.#origin,
      bar,
      this.#chart.element,
      this.#grid.element,
      pages,
    );
    this.#loads = new Newest((error) => this.#fail(error), this.element);
  }

  get #info(): TableInfo | undefined {
    return this.#screen.schema.tables.find(({ name }) => name === this.#table);
  }

  update(): void {
    const { where, index, sort, reverse, pages } = this.#screen.place;
    fill(this.#filter, where);
    this.#order.value = index;
    this.#first.disabled = where === '';
    this.#previous.disabled = pages === '';
    const listed = JSON.stringify([where, index, sort, reverse, pages]);
    if (listed !== this.#listed) this.#following = '';
    this.#listed = listed;
    this.#chart.update();
    this.#loads.run((isStale) => this.#load(isStale));
  }

  showSchema(): void {
    const { key = ['key'], indexes = [], projection } = this.#info ?? {};
    this.#origin.hidden = projection === undefined;
    if (projection !== undefined) draw(this.#origin, ...originOf(this.#screen, projection));
    this.#order.replaceChildren(
      h('option', { value: '' }, `by ${key.join(', ')}`),
      ...indexes.map(({ name, order }) => h('option', { value: name }, `${name}: ${order.join(', ')}`)),
    );
    this.#order.value = this.#screen.place.index;
    this.#order.hidden = indexes.length === 0;
  }

  follow(): void {
    // Keep the rows until all new ones are found.
    this.#loads.refresh((isStale) => this.#load(isStale, Infinity));
  }

  close(): void {
    this.#loads.cancel();
    this.#search.cancel();
    this.#chart.close();
  }

  focusFilter(): void {
    this.#filter.focus();
    this.#filter.select();
  }

  #turn(cursors: readonly string[]): void {
    this.#grid.element.scrollTop = 0;
    this.#screen.go({ pages: cursors.join() });
  }

  /** Loads a page, in as many answers as the search needs. */
  async #load(isStale: () => boolean, patienceMs = PATIENCE_MS): Promise<void> {
    const { place, at, since, historyId } = this.#screen;
    const { where, index, sort, reverse } = place;
    const listed = this.#listed;
    const listId = listIdOf(this.#screen);
    const start = cursorsOf(place).at(-1) ?? '';
    const begun = performance.now();
    let rows: readonly ShownRow[] = [];
    let searched = 0;
    let after: string | undefined = sort === '' ? start : '';
    for (;;) {
      const limit = sort === '' ? LIMIT - rows.length : LIMIT;
      const beyond = sort === '' ? '' : start;
      const asked = {
        table: this.#table,
        at,
        since,
        where,
        zone: ZONE,
        index,
        sort,
        reverse,
        after,
        beyond,
        limit,
      };
      const answer: RowsAnswer = await ask(this.#table === undefined ? 'streams' : 'rows', asked);
      // Abandon a stale load only if it needs more requests, so that dragging the slider still shows each result.
      if (isStale() && answer.next !== undefined && answer.rows.length < limit) return;
      searched += answer.searched;
      rows = sort === '' ? [...rows, ...answer.rows] : merge(rows, answer.rows, reverse);
      after = answer.next;
      const isDone = after === undefined || (sort === '' && rows.length >= LIMIT);
      if (!isDone && performance.now() - begun <= patienceMs) continue;
      const isShown = this.#show(rows, { listId, historyId }, answer.size, isDone ? undefined : searched);
      this.#loads.endWait();
      if (!isDone) continue;
      if (!isShown || listed !== this.#listed) return;
      this.#following = sort === '' ? (after ?? '') : rows.length < LIMIT ? '' : rows.at(-1)!.position!;
      this.#next.disabled = this.#following === '';
      return;
    }
  }

  /**
   * @param searched how many rows have been searched so far; undefined at the end
   * @returns false if the grid has kept its former rows
   */
  #show(rows: readonly ShownRow[], ids: LoadIds, size: number, searched: number | undefined): boolean {
    const { place } = this.#screen;
    const indexed = this.#info?.indexes.find(({ name }) => name === place.index);
    const sorted = place.sort || indexed?.order[0];
    const open = rowAt(place);
    const isShown = this.#grid.show(rows, {
      historyId: ids.historyId,
      // The partial result of a search must not stay in place of the whole one.
      ...(searched === undefined && { listId: ids.listId }),
      order: sorted === undefined ? undefined : { field: sorted, reverse: place.reverse },
      open: open?.table === this.#table ? open?.key : undefined,
      empty: searched === undefined ? this.#whyEmpty(size) : 'Searching …',
    });
    if (isShown) draw(this.#status, this.#describe(rows.length, size, searched));
    return isShown;
  }

  #whyEmpty(size: number): string {
    const { where, pages } = this.#screen.place;
    if (size > 0 && pages !== '') return 'This page is empty at this moment. Go to the previous one.';
    if (this.#table === undefined) return 'No streams at this moment.';
    if (size === 0) return 'The table is empty at this moment.';
    return where === '' ? 'The index has no rows at this moment.' : 'No row fulfils the filter.';
  }

  #describe(found: number, size: number, searched: number | undefined): string {
    const { where } = this.#screen.place;
    const page = cursorsOf(this.#screen.place).length + 1;
    const range = `1 to ${found}`;
    const all = countOf(size, this.#table === undefined ? 'stream' : 'row');
    if (searched !== undefined) return `${formatNumber(searched)} of ${all} searched`;
    // A later page begins at a key. The number of rows before that key depends on the moment, and is unknown.
    if (page > 1) return `Page ${formatNumber(page)}: ${found} of ${all}`;
    if (this.#table === undefined) return found === 0 ? '' : range;
    if (where === '') return found === 0 ? '' : `${range} of ${all}`;
    return found < LIMIT ? `${formatNumber(found)} of ${all}` : `${range} of those found in ${all}`;
  }

  /** Sorts by a field, using an index if there is one. Repeated calls cycle: ascending, descending, unsorted. */
  #sortBy(field: string): void {
    const { place } = this.#screen;
    const info = this.#info!;
    if (info.key[0] === field)
      return this.#screen.go({
        index: '',
        sort: '',
        reverse: !place.reverse || place.sort !== '' || place.index !== '',
      });
    const index = info.indexes.find(({ order, partial }) => !partial && order[0] === field)?.name ?? '';
    const sort = index === '' ? field : '';
    const isSame = place.index === index && place.sort === sort;
    if (isSame && place.reverse) return this.#screen.go({ index: '', sort: '', reverse: false });
    this.#screen.go({ index, sort, reverse: isSame });
  }

  async #findFirst(isStale: () => boolean): Promise<void> {
    const { where } = this.#screen.place;
    let note = '';
    for (let from: number | undefined; ;) {
      const { found, next, hasGaps } = await ask('find', { table: this.#table, where, zone: ZONE, from });
      if (isStale() || where !== this.#screen.place.where) return;
      if (hasGaps) note = ' The search has left out the moments at which this projection was not up to date.';
      if (found !== undefined) {
        this.#screen.go({ at: found, pages: '' });
        if (note !== '') this.#screen.tell(`Found at batch ${formatNumber(found)}.${note}`);
        return;
      }
      if (next === undefined)
        return this.#screen.tell(`No row has ever fulfilled the filter, as far back as the log goes.${note}`);
      this.#screen.tell(`Searched up to batch ${formatNumber(next)}`);
      from = next;
    }
  }

  #fail(error: unknown): void {
    this.#grid.show([], { empty: messageOf(error) });
    this.#status.textContent = '';
  }
}

function cursorsOf({ pages }: Place): readonly string[] {
  return pages === '' ? [] : pages.split(',');
}

/** Names the projection of a derived table, with links to its source tables, and to its events in the log. */
function originOf(screen: Screen, { name, sources, events }: NonNullable<TableInfo['projection']>) {
  const unfiltered = { name: '', where: '', index: '', sort: '', reverse: false, table: '', actor: '' };
  const links = [
    ...sources.map((table) =>
      link(textNodes(table), 'Open the table', () => screen.go({ ...unfiltered, name: table })),
    ),
    ...events.map((event) =>
      link(textNodes(event), 'Find these events in the log', () => screen.go({ ...unfiltered, view: 'log', event })),
    ),
  ];
  const from = links.flatMap((source, i) => [i === 0 ? ' from ' : ', ', source]);
  return ['Derived by the projection ', h('strong', {}, ...textNodes(name)), ...from];
}

/** The first rows of both lists, which are sorted by position. */
function merge(a: readonly ShownRow[], b: readonly ShownRow[], reverse: boolean): readonly ShownRow[] {
  const sign = reverse ? -1 : 1;
  return [...a, ...b].sort((x, y) => (x.position! < y.position! ? -sign : sign)).slice(0, LIMIT);
}
