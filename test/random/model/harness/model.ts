// The model: a list of whole states, one for each batch. It has no indexes, no retention and no incremental work.
import { FORGET_STREAM } from '../../../../src/commands/events/stream-state/forget-stream.js';
import { matches } from './match.js';
import { Refusal } from './outcome.js';
import type { Change, Event, Row, Tools, Tx, Writer } from './store-types.js';

/** Rows by table and key. Never modified. */
export type State = Readonly<Record<string, Readonly<Record<string, Row>>>>;

export type ModelTimer = {
  readonly key: string;
  readonly at: number;
  readonly data: Row;
  readonly meta: Row;
  readonly stream?: string;
  /** Set if it runs the command `note`. Its `data` are then empty. */
  readonly input?: { readonly no: number; readonly isRejected: boolean };
  readonly repeat?: number | string;
  readonly isParked: boolean;
  /** Increases whenever a timer is set. */
  readonly order: number;
};

/** By key. Never modified. */
export type ModelTimers = Readonly<Record<string, ModelTimer>>;

export interface Entry {
  readonly at: number;
  readonly id?: string | undefined;
  /** Undefined if the store has made the batch by itself. */
  readonly meta?: Row | undefined;
  readonly events: readonly Event[];
  /** The state that the body found: the one before, without the rows that have expired. */
  readonly found: State;
  readonly state: State;
  /** The rows that the body has written, as `table/key`, even if they are as before. */
  readonly written: readonly string[];
  /** The last number of the sequence. */
  readonly sequence: number;
  /** By stream: the position of the first event that no truncation has removed. */
  readonly starts: Readonly<Record<string, number>>;
  /** By stream: the number of its events up to when it was last forgotten. */
  readonly forgotten: Readonly<Record<string, number>>;
  readonly timers: ModelTimers;
  /** The outcome that the batch has stored for a command of a server. */
  readonly outcome?: Row | undefined;
  /** It had neither changes nor events when it was appended. */
  readonly isEmpty?: boolean;
  /** For the batch of an erasure: the present rows that it has changed, as `table/key`. */
  readonly erased?: readonly string[];
}

/** A reference: `field` of `table` has a key of `to`. */
export interface Link {
  readonly table: string;
  readonly field: string;
  readonly to: string;
  readonly onDelete: string;
  readonly deferrable: boolean;
}

/** What a feature adds to the transactions of the model. */
export interface Rules {
  /** Runs before each body. */
  atBegin?(draft: Draft): void;
  /** Returns the row to store for one that a statement writes. */
  onWrite?(table: string, row: Row): Row;
  /** Runs before a row is read by its key. */
  onRead?(draft: Draft, table: string, key: string): void;
  /** Runs when a row has been deleted. */
  onDelete?(draft: Draft, table: string, key: string): void;
  /** The error codes of the constraints that the draft breaks, after a statement or at its end. */
  violations?(draft: Draft, moment: 'statement' | 'commit'): readonly string[];
}

export const rowsOf = (state: State, table: string): readonly Row[] => sortBy(Object.values(state[table] ?? {}), 'id');

/** Sorts as an index does: by each field in turn, null first. */
export function sortBy(rows: readonly Row[], ...fields: readonly string[]): Row[] {
  const compare = (a: unknown, b: unknown): number =>
    matches(a, b) ? 0 : a === null ? -1 : b === null ? 1 : (a as number) < (b as number) ? -1 : 1;
  return rows.toSorted((a, b) => fields.map((field) => compare(a[field], b[field])).find(Boolean) ?? 0);
}

export function withRow(state: State, table: string, key: string, row: Row | undefined): State {
  const { [key]: _, ...others } = state[table] ?? {};
  return { ...state, [table]: row === undefined ? others : { ...others, [key]: row } };
}

/** The rows that differ, by table and key. */
export function difference(from: State, to: State): (Change & { readonly key: string })[] {
  return Object.keys({ ...from, ...to })
    .sort()
    .flatMap((table) =>
      Object.keys({ ...from[table], ...to[table] })
        .sort()
        .map((key) => ({ table, key, before: from[table]?.[key], after: to[table]?.[key] })),
    )
    .filter(({ before, after }) => before !== after && !matches(before, after));
}

export class Model {
  /** By offset. The first one is the empty state. */
  entries: readonly Entry[] = [
    { at: 0, events: [], found: {}, state: {}, written: [], sequence: 0, starts: {}, forgotten: {}, timers: {} },
  ];
  /** The store may have dropped the batches before this one for good. */
  keptFrom = 1;
  links: readonly Link[] = [];
  /** The tables whose rows expire at `until`. */
  readonly expiring = new Set<string>();
  /** Whether rows also expire without a transaction. */
  expiresByTimer = true;

  constructor(readonly rules: readonly Rules[]) {}

  get head(): number {
    return this.entries.length - 1;
  }

  get last(): Entry {
    return this.entries.at(-1)!;
  }

  /** Batches that the store has made since the last step change no rows, so later offsets have the newest state. */
  stateAt(offset: number): State {
    return (this.entries[offset] ?? this.last).state;
  }

  /** The last batch that was made at a time or before. */
  offsetAt(time: number): number {
    return this.entries.findLastIndex(({ at }) => at <= time);
  }

  /** All events up to an offset, each with the offset of its batch. */
  events(upTo = this.head): (Event & { readonly offset: number })[] {
    return this.entries.slice(0, upTo + 1).flatMap(({ events }, offset) => events.map((one) => ({ ...one, offset })));
  }

  /** The events of a stream since it was last forgotten. */
  eventsOf(name: string, upTo = this.head): (Event & { readonly offset: number })[] {
    return this.events(upTo)
      .filter(({ stream }) => stream === name)
      .slice(this.entries[upTo]!.forgotten[name]);
  }

  /** Those that no truncation has removed. */
  streamOf(name: string): (Event & { readonly offset: number })[] {
    return this.eventsOf(name).slice((this.last.starts[name] ?? 1) - 1);
  }

  begin(now: number): Draft {
    return new Draft(this, Math.max(now, this.last.at));
  }

  append(entry: Entry): void {
    this.entries = [...this.entries, entry];
  }

  /** Changes the data of all events and timers, and all `meta` and outcomes. */
  rewriteFacts(changeData: (data: Row) => Row, changeMeta: (meta: Row) => Row): void {
    this.entries = this.entries.map((entry) => ({
      ...entry,
      events: entry.events.map((event) => ({ ...event, data: changeData(event.data) })),
      timers: Object.fromEntries(
        Object.values(entry.timers).map((one) => [
          one.key,
          { ...one, data: changeData(one.data), meta: changeMeta(one.meta) },
        ]),
      ),
      meta: entry.meta && changeMeta(entry.meta),
      outcome: entry.outcome && changeMeta(entry.outcome),
    }));
  }

  /** Changes all versions of all rows. A row for which `change` returns undefined has never existed. */
  rewriteRows(change: (row: Row, table: string) => Row | undefined): void {
    const rewrite = (state: State): State =>
      difference({}, state).reduce(
        (next, { table, key, after }) => withRow(next, table, key, change(after!, table)),
        {},
      );
    this.entries = this.entries.map((entry) => ({
      ...entry,
      found: rewrite(entry.found),
      state: rewrite(entry.state),
    }));
  }
}

/** A transaction of the model. */
export class Draft {
  state: State;
  readonly found: State;
  readonly events: Event[] = [];
  written: readonly string[] = [];
  sequence: number;
  starts: Entry['starts'];
  readonly #forgets = new Set<string>();
  timers: ModelTimers;
  /** Codes with which the store may refuse the transaction, although the model does not. */
  readonly mayFailWith: string[] = [];

  constructor(
    readonly model: Model,
    readonly at: number,
  ) {
    ({ state: this.state, sequence: this.sequence, starts: this.starts, timers: this.timers } = model.last);
    this.expire();
    this.found = this.state;
    this.written = [];
  }

  get tx(): Tx {
    const tools: Tools = {
      emit: (type, data, { stream }) => {
        const position = stream === undefined ? undefined : tools.stream(stream).head + 1;
        this.events.push({ type, data: structuredClone(data), stream, position });
      },
      nextId: () => ++this.sequence,
      stream: (name) => {
        const events = [...this.model.eventsOf(name), ...this.events].filter(({ stream }) => stream === name);
        const start = this.starts[name] ?? 1;
        const truncate = (before: number) => void (this.starts = { ...this.starts, [name]: Math.max(start, before) });
        const head = events.length;
        const remove = () => truncate(head + 1);
        const forget = () => {
          if (head === 0) return;
          this.#forgets.add(name);
          remove();
        };
        return { head, read: () => events.slice(start - 1), truncate, delete: remove, [FORGET_STREAM]: forget };
      },
    };
    return new Proxy(tools as Tx, {
      get: (own, name: string) => (name === 'draft' ? this : (own[name] ?? this.#writer(name))),
    });
  }

  expire(): void {
    for (const rules of this.model.rules) rules.atBegin?.(this);
  }

  /** Writes a row without any check or consequence. */
  set(table: string, key: string, row: Row | undefined): void {
    this.state = withRow(this.state, table, key, row);
    this.written = [...this.written, `${table}/${key}`];
  }

  setTimer(key: string, timer: ModelTimer | undefined): void {
    const { [key]: _, ...others } = this.timers;
    this.timers = timer === undefined ? others : { ...others, [key]: timer };
  }

  /** Deletes a row with its consequences, without any check. */
  remove(table: string, key: string): void {
    this.set(table, key, undefined);
    for (const rules of this.model.rules) rules.onDelete?.(this, table, key);
  }

  /** @throws Refusal */
  check(moment: 'statement' | 'commit', broken: readonly string[] = []): void {
    const codes = [...broken, ...this.model.rules.flatMap((rules) => rules.violations?.(this, moment) ?? [])];
    if (codes.length > 0) throw new Refusal(...codes);
  }

  toEntry(more: Partial<Entry> = {}): Entry {
    const { at, events, found, state, written, sequence, timers } = this;
    const starts = { ...this.starts };
    const forgotten = { ...this.model.last.forgotten };
    for (const name of this.#forgets) {
      const { head } = this.tx.stream(name);
      if (starts[name]! <= head) continue;
      forgotten[name] = (forgotten[name] ?? 0) + head;
      starts[name] = 1;
    }
    return { at, events, found, state, written, sequence, starts, forgotten, timers, ...more };
  }

  #writer(table: string): Writer {
    const get = (key: string): Row | undefined => structuredClone(this.state[table]?.[key]);
    const put = (given: Row, ...broken: readonly string[]): Row => {
      const row = this.model.rules.reduce((next, rules) => rules.onWrite?.(table, next) ?? next, given);
      this.#statement(() => this.set(table, row['id'] as string, structuredClone(row)), broken);
      return get(row['id'] as string)!;
    };
    return {
      get: (key) => {
        for (const rules of this.model.rules) rules.onRead?.(this, table, key);
        return get(key);
      },
      scan: () => structuredClone(rowsOf(this.state, table)),
      put,
      insert: (row) => (get(row['id'] as string) === undefined ? put(row) : put(row, 'UniqueViolation')),
      update: (key, change) => {
        const row = get(key);
        if (row === undefined) throw new Refusal('RowNotFound');
        return put(typeof change === 'function' ? change(row) : { ...row, ...change });
      },
      delete: (key) => {
        if (get(key) === undefined) return false;
        this.#statement(() => this.remove(table, key));
        return true;
      },
    };
  }

  /** A refused statement changes nothing. */
  #statement(write: () => void, broken: readonly string[] = []): void {
    const { state, written } = this;
    write();
    try {
      this.check('statement', broken);
    } catch (error) {
      Object.assign(this, { state, written });
      throw error;
    }
  }
}
