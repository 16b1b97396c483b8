/** What the page shows. It is kept in the address, so that a reload, a bookmark or the back button brings it back. */
export interface Place {
  readonly view: 'table' | 'query' | 'sql' | 'log' | 'streams' | 'activity';
  /** The table, query or stream. */
  readonly name: string;
  /** The offset whose state is shown; undefined for the newest, as it changes. */
  readonly at: number | undefined;
  /** The filter, and the order: an index, or a field without one. */
  readonly where: string;
  readonly index: string;
  readonly sort: string;
  readonly reverse: boolean;
  /** The cursors at which the pages from the second to the shown one begin, with commas between them. */
  readonly pages: string;
  /** The statement of the SQL tab. */
  readonly sql: string;
  /** True if the count of the table, or the result of the statement, is drawn through time. */
  readonly chart: boolean;
  /** The log: only batches of this table, actor and event type. The type also filters a stream. */
  readonly table: string;
  readonly actor: string;
  readonly event: string;
  /** The detail that is open beside the view: a row, as table and key, or a batch. */
  readonly row: string;
  readonly batch: number | undefined;
}

export function placeIn(hash: string): Place {
  const search = new URLSearchParams(hash.slice(1));
  const text = (name: string): string => search.get(name) ?? '';
  const count = (name: string): number | undefined => (/^\d+$/.test(text(name)) ? Number(text(name)) : undefined);
  const view =
    (['query', 'sql', 'log', 'streams', 'activity'] as const).find((name) => name === text('view')) ?? 'table';
  return {
    view,
    name: text('name'),
    at: count('at'),
    where: text('where'),
    index: text('index'),
    sort: text('sort'),
    reverse: text('reverse') !== '',
    pages: text('pages'),
    sql: text('sql'),
    chart: text('chart') !== '',
    table: text('table'),
    actor: text('actor'),
    event: text('event'),
    row: text('row'),
    batch: count('batch'),
  };
}

/** A cursor is valid only as long as these stay the same. */
const LISTING = ['view', 'name', 'where', 'index', 'sort', 'reverse'] as const;

/** Applies a change. Another table, filter or order begins at its first page. */
export function changePlace(place: Place, change: Partial<Place>): Place {
  const next = { ...place, ...change };
  return LISTING.every((name) => next[name] === place[name]) ? next : { ...next, pages: '' };
}

export function hashOf(place: Place): string {
  const values = Object.entries(place).filter(([, value]) => value !== undefined && value !== '' && value !== false);
  return `#${new URLSearchParams(values.map(([name, value]) => [name, String(value)]))}`;
}
