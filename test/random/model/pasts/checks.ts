import { isDeepStrictEqual as isEqual } from 'node:util';

import { lastValueFrom, toArray } from 'rxjs';
import { expect } from 'vitest';

import {
  MemoirError,
  readAt,
  timeline,
  type AnyStore,
  type Projection,
  type RowChange,
} from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import type { Row, Tables } from '../harness/store-types.js';
import type { Reach } from './cases.js';
import { rowsOf, stateOf, type Model, type State } from './model.js';
import { CHAIN, projectionsOf, type Past, type Release } from './releases.js';

export interface CheckParts {
  readonly store: AnyStore<Tables>;
  readonly past: Past;
  readonly release: Release;
  readonly model: Model;
  readonly random: TestRandom;
  readonly reach: Reach;
}

type Answer = readonly Row[] | MemoirError;

/** Returns a `ProjectionStale` instead of throwing it. */
function asRefusal(error: unknown): MemoirError {
  if (error instanceof MemoirError && error.code === 'ProjectionStale') return error;
  throw error;
}

/** Compares the whole past of one store with the model. */
export class PastCheck {
  readonly #parts: CheckParts;
  readonly #oracle: readonly State[];
  /** The offsets of the states that the log retains. */
  readonly #offsets: readonly number[];
  readonly #deployed: readonly string[];

  constructor(parts: CheckParts) {
    const { store, model, release } = parts;
    this.#parts = parts;
    this.#oracle = model.statesUnder(release, store.head);
    this.#offsets = [...this.#oracle.keys()].slice(store.retainedFrom - 1);
    this.#deployed = CHAIN.slice(0, release.deployed);
  }

  async run(): Promise<void> {
    const { store, past, model, random } = this.#parts;
    const usesViews = random.bool(0.3);
    for (const offset of random.bool(0.5) ? this.#offsets : this.#offsets.toReversed())
      for (const table of this.#deployed) {
        const answer = await this.#read(table, offset, usesViews).catch(asRefusal);
        if (model.isSearched(table)) this.#checkSearched(table, offset, answer);
        else if (past === 'recorded' && offset < store.head) this.#checkRecorded(table, offset, answer);
        else this.#checkRecomputed(table, offset, answer);
      }
    if (store.retainedFrom > 1 || model.isSearched('prices')) return;
    for (const table of this.#deployed)
      for (const key of keysIn(this.#oracle, table))
        await (past === 'recorded' ? this.#checkRecordedHistory(table, key) : this.#checkHistory(table, key));
    if (past !== 'recorded') {
      await this.#checkDiff();
      await this.#checkTimeline(this.#deployed, this.#oracle, []);
    }
    await this.#checkUndeployed();
  }

  async #read(table: string, offset: number, usesViews: boolean): Promise<readonly Row[]> {
    const { store } = this.#parts;
    if (!usesViews) return readAt(store, offset, (db) => rowsOf(db, table));
    using view = await store.asOf(offset);
    return rowsOf(view, table);
  }

  /** True if the running release has written the state, and no erasure has taken rows from it or a later one. */
  #isAfterBoundary(offset: number): boolean {
    const { releasedAt, receipts } = this.#parts.model;
    return offset >= Math.max(releasedAt, receipts.at(-1)?.offset ?? 0);
  }

  #checkRecomputed(table: string, offset: number, answer: Answer): void {
    const { store, model, release, past, reach } = this.#parts;
    const needsFirstBatches = store.retainedFrom > 1 && table !== 'wealth';
    if (answer instanceof MemoirError && needsFirstBatches && !this.#isAfterBoundary(offset)) {
      expect(answer.message).toContain("'recorded'");
      return reach('recomputed: a refusal without the first batches');
    }
    expect(answer, `${table} at ${offset}`).toStrictEqual(this.#oracle[offset]![table]);
    if (past === 'recorded' || !model.recorded.has(offset) || isEqual(answer, [])) return;
    const recorded = model.recordedRows(table, offset, release);
    if (isEqual(recorded, answer)) return;
    reach(
      recorded ? 'recomputed: rows that differ from the recorded ones' : 'recomputed: rows that were never recorded',
    );
    reach('recomputed: by default', past === 'default');
    reach('recomputed: a lost state', model.isLost(table, offset));
    reach('recomputed: from rows, without the first batches', store.retainedFrom > 1);
  }

  #checkRecorded(table: string, offset: number, answer: Answer): void {
    const { model, release, reach } = this.#parts;
    const label = `${table} as recorded at ${offset}`;
    if (model.isLost(table, offset)) {
      expect(answer, label).toBeInstanceOf(MemoirError);
      return reach('recorded: a refusal of a lost state');
    }
    if (answer instanceof MemoirError && offset < model.releasedAt)
      return reach('recorded: a refusal before a release');
    if (!model.recorded.has(offset)) return this.#checkBetweenBuilds(table, offset, answer);
    // A table that the writer lacked can be read until it misses some input.
    const shown = this.#offsets.findLast((one) => one <= offset && model.recorded.get(one)?.[table] !== undefined) ?? 0;
    if (shown < this.#offsets[0]!) return;
    expect(this.#oracle[offset]![table], `${label} has missed input`).toEqual(this.#oracle[shown]![table]);
    expect(answer, label).toStrictEqual(model.recordedRows(table, shown, release) ?? []);
    reach('recorded: rows of another fold', !isEqual(answer, this.#oracle[offset]![table]));
  }

  /** The model lacks the rows between the builds of a release, but an unbuilt table must not look empty. */
  #checkBetweenBuilds(table: string, offset: number, answer: Answer): void {
    if (this.#oracle[offset]![table]!.length > 0 && this.#parts.model.receipts.length === 0)
      expect(answer, `${table} between builds at ${offset}`).not.toEqual([]);
  }

  /** The search has no oracle. It must leave no erased text, and nothing may fold one again. */
  #checkSearched(table: string, offset: number, answer: Answer): void {
    const { model, past, reach } = this.#parts;
    for (const person of model.erased) expect(JSON.stringify(answer)).not.toContain(person);
    if (!(answer instanceof MemoirError)) return;
    expect(this.#isAfterBoundary(offset), `${table} is refused at ${offset}`).toBe(false);
    if (past === 'recorded') return;
    expect(answer.message).toContain("'recorded'");
    reach('recomputed: a refusal of a searched projection');
  }

  async #checkHistory(table: string, key: string): Promise<void> {
    const found = await this.#parts.store.history(table, key, { from: 1 });
    const expected = this.#offsets
      .slice(1)
      .map((offset) => ({ offset, ...this.#change(table, key, offset - 1, offset) }));
    const changes = found.map(({ offset, before, after }) => ({ offset, before, after }));
    expect(changes.filter(isChange), `the history of ${table} ${key}`).toEqual(expected.filter(isChange));
  }

  /** Each version must be the recorded one, so no deletion may appear that never happened. */
  async #checkRecordedHistory(table: string, key: string): Promise<void> {
    const { store, model, release } = this.#parts;
    // A range that has a stale or an incomplete state is refused, so this reads the longest that has none.
    let changes: readonly RowChange<Row>[] | undefined;
    for (let from = 1; changes === undefined; from++)
      changes = await Promise.resolve(store.history(table, key, { from })).catch((error: MemoirError) => {
        expect(error.code).toBe('ProjectionStale');
        return undefined;
      });
    for (const { offset, after } of changes) {
      const rows = model.recordedRows(table, offset, release);
      if (rows === undefined) continue;
      expect(after, `the recorded version of ${table} ${key} at ${offset}`).toEqual(rowWith(rows, key));
    }
  }

  async #checkDiff(): Promise<void> {
    const { store, random } = this.#parts;
    const from = random.pick(this.#offsets);
    const to = random.pick(this.#offsets);
    const diff = await store.diff(from, to);
    for (const table of this.#deployed) {
      const found = diff.filter((one) => one.table === table).map(({ before, after }) => ({ before, after }));
      const expected = keysIn(this.#oracle, table).map((key) => this.#change(table, key, from, to));
      expect(new Set(found), `the diff of ${table} from ${from} to ${to}`).toEqual(new Set(expected.filter(isChange)));
    }
  }

  /** Asks the rest of the chain, at times with another fold in place of the deployed `prices`. */
  async #checkUndeployed(): Promise<void> {
    const { store, past, model, release, random, reach } = this.#parts;
    const replacesPrices = random.bool(0.3);
    const asked = replacesPrices ? { ...release, versions: { ...release.versions, prices: 100 } } : release;
    const oracle = replacesPrices ? model.statesUnder(asked, store.head) : this.#oracle;
    const projections = projectionsOf(asked).filter(
      ({ name }) => !this.#deployed.includes(name) || (replacesPrices && name === 'prices'),
    );
    const names = projections.map(({ name }) => name);
    const offset = random.pick(this.#offsets);
    const found = await readAt(store, offset, (db) => stateOf(db, names), { projections });
    expect(found, `undeployed projections at ${offset}`).toStrictEqual(only(oracle[offset]!, names));
    await this.#checkTimeline(names, oracle, projections);
    expect(store.head).toBe(this.#offsets.at(-1));
    reach(`${past === 'recorded' ? past : 'recomputed'}: an undeployed projection`, found['total']!.length > 0);
  }

  async #checkTimeline(
    names: readonly string[],
    oracle: readonly State[],
    projections: readonly Projection[],
  ): Promise<void> {
    const { store, random } = this.#parts;
    const from = random.pick(this.#offsets);
    const points = timeline(store, (db) => stateOf(db, names), { from, to: store.head, projections });
    const found = (await lastValueFrom(points.pipe(toArray()))).map(({ offset, value }) => ({ offset, value }));
    const all = oracle.map((state, offset) => ({ offset, value: only(state, names) })).slice(from);
    expect(found, `the timeline from ${from}`).toEqual(
      all.filter(({ value }, i) => !isEqual(value, all[i - 1]?.value)),
    );
  }

  #change(table: string, key: string, from: number, to: number) {
    return { before: rowWith(this.#oracle[from]![table]!, key), after: rowWith(this.#oracle[to]![table]!, key) };
  }
}

function rowWith(rows: readonly Row[], key: string): Row | undefined {
  return rows.find(({ id }) => id === key);
}

function keysIn(states: readonly State[], table: string): readonly string[] {
  return [...new Set(states.flatMap((state) => state[table]!.map(({ id }) => id as string)))];
}

function only(state: State, names: readonly string[]): State {
  return Object.fromEntries(names.map((name) => [name, state[name]!]));
}

function isChange({ before, after }: { readonly before: unknown; readonly after: unknown }): boolean {
  return !isEqual(before, after);
}
