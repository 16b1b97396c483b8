import type { Fields, RowLink, Shown, ShownRow } from '../../answers.js';
import { button, countOf, dim, h, link } from '../dom.js';
import { draw, isInUse, keyed } from '../draw.js';
import { fieldNode, textNodes } from '../values.js';

/** The maximum number of columns in the grid. Further fields appear only when a row is opened. */
const COLUMNS_MAX = 40;

interface RowGridOptions {
  readonly keyFields?: () => readonly string[];
  /** The columns that are shown even without rows. Default: the fields of the key. */
  readonly columns?: readonly string[];
  /** Loads and shows the rows again. */
  readonly reload: () => void;
  readonly sort?: (field: string) => void;
  readonly open?: (key: string) => void;
  readonly follow?: (to: RowLink) => void;
}

interface GridState {
  /** From `listIdOf`. Without it, the rows always replace those that are shown. */
  readonly listId?: string;
  /** The screen's id when the rows were requested. When it changes, the grid forgets the columns that it has seen. */
  readonly historyId?: string;
  readonly order?: { readonly field: string; readonly reverse: boolean } | undefined;
  /** The key of the row that is open beside the table. */
  readonly open?: string | undefined;
  readonly empty: string;
}

/** Rows in columns. If new batches would move a row in use, the grid keeps its rows, and offers the new ones. */
export class RowGrid {
  readonly element = h('div', { className: 'grid' });
  readonly #options: RowGridOptions;
  /** All columns seen so far, so that they keep their places when the user moves through time. */
  #columns: readonly string[] | undefined;
  /** By column: whether all values so far, except null, are numbers. Such a column is aligned right. */
  readonly #isNumeric = new Map<string, boolean>();
  #rows: readonly ShownRow[] = [];
  #listId: string | undefined;
  #historyId: string | undefined;

  constructor(options: RowGridOptions) {
    this.#options = options;
    this.element.onkeydown = (event) => moveFocus(event);
  }

  /** @returns false if the grid has kept its former rows */
  show(rows: readonly ShownRow[], state: GridState): boolean {
    if (state.historyId !== this.#historyId) {
      this.#historyId = state.historyId;
      this.#columns = undefined;
      this.#isNumeric.clear();
    }
    const isSameList = state.listId !== undefined && state.listId === this.#listId;
    const isHeld = isSameList && (this.#wouldMoveSelection(rows, state.open) || this.#wouldMoveScrolledRows(rows));
    if (!isHeld) this.#rows = rows;
    this.#listId = state.listId;
    draw(this.element, ...this.#table(this.#rows, state), ...(isHeld ? [this.#offer()] : []));
    return !isHeld;
  }

  /** A row is selected if it is open, or has the focus or selected text. */
  #wouldMoveSelection(rows: readonly ShownRow[], open: string | undefined): boolean {
    const elements = this.element.querySelectorAll('tbody tr');
    return this.#rows.some((row, i) => (row.key === open || isInUse(elements[i]!)) && !isSameRow(row, rows[i]));
  }

  /** True if the user has scrolled down, and other rows would take the places of those in view. */
  #wouldMoveScrolledRows(rows: readonly ShownRow[]): boolean {
    if (this.element.scrollTop === 0) return false;
    const { top, bottom } = this.element.getBoundingClientRect();
    return [...this.element.querySelectorAll('tbody tr')].some((element, i) => {
      const box = element.getBoundingClientRect();
      return box.bottom > top && box.top < bottom && hasLeft(this.#rows[i]!, i, rows);
    });
  }

  #offer(): HTMLElement {
    const show = link('Show the current rows', '', () => {
      this.#listId = undefined;
      this.#options.reload();
    });
    return h('p', { className: 'held' }, 'These rows are out of date. They stay while you use them. ', show);
  }

  #table(rows: readonly ShownRow[], { order, open, empty }: GridState): readonly Node[] {
    this.#columns ??= this.#options.columns ?? this.#options.keyFields?.() ?? [];
    for (const { fields } of rows) {
      this.#columns = withColumns(this.#columns, fields);
      for (const [name, value] of fields)
        if (value !== null) this.#isNumeric.set(name, isNumber(value) && this.#isNumeric.get(name) !== false);
    }
    const columns = this.#columns.slice(0, COLUMNS_MAX);
    const rest = this.#columns.length - columns.length;
    const body = h('tbody', {}, ...rows.map((row) => this.#row(row, columns, row.key === open)));
    const headings = columns.map((name) => this.#heading(name, order));
    if (rows.some(({ fields }) => fields.some(([name, value]) => name === order?.field && isTooLargeToSort(value))))
      headings[columns.indexOf(order!.field)]?.append(dim(' except lists, objects, very long texts'));
    if (rest > 0) headings.push(h('th', { scope: 'col' }, dim(`and ${countOf(rest, 'more column')}`)));
    const table = h('table', {}, h('thead', {}, h('tr', {}, ...headings)), body);
    return rows.length === 0 ? [table, h('p', { className: 'empty' }, empty)] : [table];
  }

  #heading(name: string, order: GridState['order']): HTMLElement {
    const { sort, keyFields } = this.#options;
    const isSorted = order?.field === name;
    const label = [...textNodes(name), ...(isSorted ? [order.reverse ? ' ↓' : ' ↑'] : [])];
    const isKey = keyFields?.().includes(name);
    const cell = h('th', { scope: 'col', className: isKey ? 'key' : '' });
    cell.classList.toggle('number', this.#isNumeric.get(name) === true);
    if (isSorted) cell.ariaSort = order.reverse ? 'descending' : 'ascending';
    if (sort === undefined) cell.append(...label);
    else cell.append(button(label, 'Sort', () => sort(name)));
    return keyed(name, cell);
  }

  #row(shown: ShownRow, columns: readonly string[], isOpen: boolean): HTMLTableRowElement {
    const { key, fields, changed, links } = shown;
    const values = new Map<string, Shown>(fields);
    const { open, follow } = this.#options;
    const row = h('tr', { className: changed === 'new' ? 'new' : changed === undefined ? '' : 'changed' });
    for (const name of columns) {
      const value = values.get(name);
      const cell = h('td', { className: this.#isNumeric.get(name) === true ? 'number' : '' });
      if (value !== undefined) cell.append(fieldNode(name, value, links, follow));
      if (Array.isArray(changed) && changed.includes(name)) cell.classList.add('changed');
      row.append(keyed(name, cell));
    }
    keyed(keyOf(shown), row);
    if (open === undefined) return row;
    row.ariaSelected = String(isOpen);
    row.tabIndex = 0;
    row.onclick = ({ target }) => {
      if ((target as Element).closest('.reference') !== null) return;
      // Do not open the row if the user has just selected text, probably to copy it.
      if (getSelection()?.isCollapsed !== false) open(key);
    };
    row.onkeydown = (event) => {
      if (event.key === 'Enter' && event.target === event.currentTarget) open(key);
    };
    return row;
  }
}

/** The rows of a result have no key, but their first column often is one. */
function keyOf({ key, fields }: ShownRow): string {
  return key || JSON.stringify(fields[0] ?? '');
}

/** True if a row is no longer at its index. A row that has only changed its values is still there. */
function hasLeft(row: ShownRow, index: number, rows: readonly ShownRow[]): boolean {
  const next = rows[index];
  if (next === undefined || keyOf(next) !== keyOf(row)) return true;
  return !isSameRow(row, next) && rows.some((other) => isSameRow(row, other));
}

/** The rows of a result have no key, so their values identify them. */
function isSameRow(a: ShownRow, b: ShownRow | undefined): boolean {
  return a.key === '' ? JSON.stringify(a.fields) === JSON.stringify(b?.fields) : a.key === b?.key;
}

function isTooLargeToSort(value: Shown): boolean {
  if (typeof value !== 'object' || value === null || !('length' in value)) return false;
  return !('text' in value) || value.length > 1000;
}

function isNumber(value: NonNullable<Shown>): boolean {
  if (typeof value !== 'object') return typeof value === 'number';
  return 'special' in value && /^(-?\d+n?|NaN|-?Infinity)$/.test(value.special);
}

/** Adds a row's new fields to the columns, each after the field that precedes it in the row. */
function withColumns(columns: readonly string[], fields: Fields): readonly string[] {
  if (fields.every(([name]) => columns.includes(name))) return columns;
  const all = [...columns];
  for (const [i, [name]] of fields.entries())
    if (!all.includes(name)) all.splice(i === 0 ? all.length : all.indexOf(fields[i - 1]![0]) + 1, 0, name);
  return all;
}

/** Moves between rows with the arrow keys. */
function moveFocus(event: KeyboardEvent): void {
  const row = (event.target as Element).closest('tbody tr');
  const next =
    event.key === 'ArrowDown' ? row?.nextElementSibling : event.key === 'ArrowUp' ? row?.previousElementSibling : null;
  if (!(next instanceof HTMLElement)) return;
  next.focus();
  event.preventDefault();
}
