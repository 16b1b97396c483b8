// RxJS pipelines: one of events in the store's transactions, and others of events and of rows in the background. The
// scan keeps its counts in operators, so it goes wrong unless memoir subscribes again in time.
import * as t from 'io-ts';
import { groupBy, map, mergeMap, scan, type OperatorFunction } from 'rxjs';

import {
  pipeline,
  put,
  remove,
  scanBy,
  type DurableOperators,
  type RowWrite,
  type SavedTable,
} from '../../../../src/entries/folds.js';
import {
  readSnapshot,
  readStale,
  table,
  type MemoirError,
  type ProjectedStore,
  type Table,
} from '../../../../src/entries/index.js';
import { avro } from '../../../../src/entries/avro.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { attempt, attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Db, Event, Tables, Tx } from '../harness/store-types.js';
import { eventTypes } from './events.js';
import { checkFold } from './folds.js';
import { KEYS } from './rows.js';

const Count = t.strict({ city: t.string, n: t.number });
const cities = table(Count, { primaryKey: 'city' });

type Counter = (
  saved: SavedTable<typeof cities>,
  durable: DurableOperators,
) => OperatorFunction<t.TypeOf<typeof Count>, RowWrite>;

const COUNTERS = {
  scanBy: (saved) =>
    scanBy(
      saved,
      ({ city }) => city,
      (row, { city, n }) => (row?.n === -n ? undefined : { city, n: (row?.n ?? 0) + n }),
    ),
  scan: (saved) => (deltas) =>
    deltas.pipe(
      groupBy(({ city }) => city),
      mergeMap((group) =>
        group.pipe(
          scan((total, { n }) => total + n, saved.get(group.key)?.n ?? 0),
          map((n) => (n === 0 ? remove(saved, group.key) : put(saved, { city: group.key, n }))),
        ),
      ),
    ),
  /** Creates two writes to a row before it emits either. */
  twice: (saved) =>
    mergeMap(({ city, n: delta }) =>
      [delta + 1, -1].map((part) => {
        const n = (saved.get(city)?.n ?? 0) + part;
        return n === 0 ? remove(saved, city) : put(saved, { city, n });
      }),
    ),
  durable: (saved, durable) =>
    durable.step(
      'count',
      (total: number | undefined, { city, n: delta }) => {
        const n = (total ?? 0) + delta;
        return n === 0
          ? { state: undefined, emit: [remove(saved, city)] }
          : { state: n, emit: [put(saved, { city, n })] };
      },
      { per: ({ city }) => city },
    ),
} satisfies Record<string, Counter>;

type Name = keyof typeof COUNTERS;
const NAMES = Object.keys(COUNTERS) as Name[];

const define = ({ people }: Tables, name: Name) =>
  pipeline({
    name,
    from: 'rows',
    sources: { people: people as unknown as Table<{ readonly city: string }> },
    tables: { cities },
    durable: (name === 'durable') as true,
    pipe: ({ changes, saved, durable }) =>
      changes.pipe(
        mergeMap(({ before, after }) => [
          ...(before ? [{ city: before.city, n: -1 }] : []),
          ...(after ? [{ city: after.city, n: 1 }] : []),
        ]),
        COUNTERS[name](saved.cities, durable),
      ),
  });

/** Sums the amounts of events, with the remainder of their number as the city. It ignores its sources. */
const ofEvents = (name: Name, sources: Tables = {}) =>
  pipeline({
    name: 'amounts',
    sources,
    events: eventTypes,
    tables: { amounts: cities },
    durable: (name === 'durable') as true,
    pipe: ({ events, saved, durable }) =>
      events.pipe(
        map(({ data }) => ({ city: String(data.no % 2), n: data.amount })),
        COUNTERS[name](saved.amounts, durable),
      ),
  });

/** Counts the events with a plain `scan`, whose state shows in the second batch with events. */
const forgetful = pipeline({
  name: 'forgetful',
  events: eventTypes,
  tables: { counted: cities },
  pipe: ({ events, saved }) =>
    events.pipe(
      scan((n) => n + 1, 0),
      map((n) => put(saved.counted, { city: '', n })),
    ),
});

function checkAmounts(db: Db, events: readonly Event[]): void {
  for (const city of ['0', '1']) {
    const own = events.filter(({ data }) => String((data['no'] as number) % 2) === city);
    const total = own.reduce((sum, { data }) => sum + (data['amount'] as number), 0);
    expectMatch('a pipeline of events', db['amounts']!.get(city)?.['n'] ?? 0, total);
  }
}

async function saveAndClose(projected: ProjectedStore<Tables>) {
  const snapshot = await readSnapshot(await projected.snapshot().toBytes(), { codec: avro });
  projected.close();
  return { snapshot };
}

/** A pipeline of events cannot be built once the first batches are gone. */
const isCompacted = ({ code }: MemoirError): boolean => code === 'OffsetCompacted';

function unlessCompacted(error: MemoirError): undefined {
  if (!isCompacted(error)) throw error;
  return undefined;
}

export const pipelines = feature({
  name: 'pipelines',
  settings: (random) => ({ counter: random.pick(NAMES), hasSource: random.bool(0.5) }),
  start(world, tookEffect, { counter, hasSource }) {
    const running = new Map<Name, ProjectedStore<Tables>>();
    /** The pipeline of events in the background. Only this one resumes from its snapshot. */
    let sums: ProjectedStore<Tables> | undefined;
    /** An erasure could not fold the events again, so that the sums may include erased amounts. */
    let isInexact = false;
    return {
      options: ({ sessions }) => ({
        events: eventTypes,
        projections: [ofEvents(counter, hasSource ? { sessions: sessions! } : {})],
      }),
      onErased({ searched }) {
        if (!searched.includes('amounts')) return;
        expectTrue('a pipeline is searched although the log is complete', world.oldestCertain() > 1, searched);
        isInexact = true;
      },
      expectsError(given) {
        const error = given as MemoirError;
        return (
          ['amounts', 'forgetful'].includes(error.projection!) &&
          (isCompacted(error) || error.reason === 'ProjectionNotRetained')
        );
      },
      checkView(db, offset) {
        if (!isInexact) world.unlessStale(offset, () => checkAmounts(db, world.model.events(offset)));
      },
      steps: {
        'read the events of a body in the pipeline': step({
          kinds: WRITABLE,
          run() {
            const data = { no: 2, person: KEYS.people[0]!, text: '', amount: 3 };
            const amountIn = (tx: Tx) => tx['amounts']!.get('0')?.['n'] ?? 0;
            const body = (tx: Tx): void => {
              const before = amountIn(tx) as number;
              for (const added of [3, 6]) {
                tx.emit('Noted', data, {});
                expectMatch(
                  'a pipeline in a body',
                  [amountIn(tx), readStale(tx, () => amountIn(tx))],
                  [before + added, before],
                );
              }
            };
            const { reason } = attempt(() => world.writer.with(body as never));
            expectTrue('a body cannot read its own events', reason !== 'ReadAfterWrite', reason);
            let hasWritten = false as boolean;
            const writing = attempt(() =>
              world.writer.with(((tx: Tx) => {
                body(tx);
                tx['sessions']!.put({ id: 'new', person: null, until: null });
                hasWritten = true;
              }) as never),
            );
            const isRefused = writing.reason === 'ReadAfterWrite';
            expectMatch('the refusal of a write to a source', isRefused, hasSource && hasWritten);
          },
        }),
        'build a pipeline with hidden state': step({
          async run() {
            const batches = new Set(world.model.events(world.reader.head).map(({ offset }) => offset)).size;
            const { value, code, reason } = await attemptAsync(() => world.reader.project(forgetful));
            value?.close();
            if (code === 'OffsetCompacted') return;
            expectMatch('the build of a pipeline with hidden state', reason, batches < 2 ? undefined : 'HiddenState');
          },
        }),
        'start or resume a pipeline': step({
          weight: 1.5,
          draw: (random) => random.pick(NAMES),
          async run(name) {
            const old = running.get(name);
            old?.check({ report: true });
            const options = old && (await saveAndClose(old));
            running.set(name, (await world.reader.project(define(world.tables, name), options)) as never);
          },
        }),
        'start or resume a pipeline of events': step({
          weight: 1.5,
          draw: () => undefined,
          async run() {
            const options = sums && (await saveAndClose(sums));
            const started = world.reader.project(ofEvents(counter), { ...options, hold: true });
            sums = (await started.catch(unlessCompacted)) as never;
          },
        }),
      },
      async check() {
        if (sums !== undefined) await attemptAsync(() => sums!.waitFor(world.reader.head));
        if (sums?.failure !== undefined) {
          sums.close();
          sums = unlessCompacted(sums.failure);
        }
        if (!isInexact) sums?.read((db) => checkAmounts(db, world.model.events(db.offset)));
        for (const projected of running.values()) {
          await attemptAsync(() => projected.waitFor(world.reader.head));
          expectMatch('the failure of a pipeline', projected.failure, undefined);
          projected.read((db) => checkFold('cities', db, world.model.last.state, 0));
          tookEffect();
        }
      },
      onClosing() {
        for (const projected of running.values()) projected.close();
        running.clear();
        sums?.close();
        sums = undefined;
      },
    };
  },
});
