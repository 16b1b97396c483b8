import * as t from 'io-ts';
import type { Observable, ObservedValueOf } from 'rxjs';
import { describe, expectTypeOf, it } from 'vitest';

import {
  createStore,
  openStore,
  type Batch,
  type ChangeMessage,
  type CheckableStore,
  type Marker,
  type ReadableStore,
  type RowOf,
  type StreamOptions,
} from 'memoir';
import { toCloudEvents, toDebezium, type CloudEvent, type DebeziumChange } from 'memoir/formats';
import { fileLog } from 'memoir/log/file';
import { tables } from './fixture.js';

const events = { Shipped: t.strict({ id: t.string, n: t.number }), Lost: t.strict({ id: t.string }) };
type S = typeof tables;
type E = typeof events;
type Task = RowOf<S['tasks']>;

const store = await openStore({ tables, events, log: fileLog({ dir: 'data' }) });

/** The type of what an Observable emits. */
declare function itemOf<O extends Observable<unknown>>(observable: O): ObservedValueOf<O>;

describe('a subscription', () => {
  it('is `changes` with `name`, `initial` or `after`', () => {
    expectTypeOf(itemOf(store.changes({ name: 'a' }))).toExtend<ChangeMessage<S, E>>();
    expectTypeOf(itemOf(store.changes({ initial: true, markers: true }))).toExtend<ChangeMessage<S, E>>();
    expectTypeOf(itemOf(createStore({ tables }).changes({ initial: true }))).toExtend<ChangeMessage<S>>();
    const message = itemOf(store.changes({ after: undefined, from: 'now' }));
    expectTypeOf(message.ack).toEqualTypeOf<() => void>();
    expectTypeOf(message.position).toEqualTypeOf<string>();
    expectTypeOf(message.lineage).toEqualTypeOf<string>();
  });

  it('takes a saved position, or a function that loads one', () => {
    for (const after of ['text', null, undefined, () => null, () => Promise.resolve<string | undefined>('text')])
      expectTypeOf(itemOf(store.changes({ after, from: 1 }))).toHaveProperty('ack');
    // @ts-expect-error -- it does not say where it starts
    store.changes({ after: undefined });
    // @ts-expect-error -- an offset is not a position
    store.changes({ after: 7, from: 1 });
  });

  it('narrows its messages by `marker`', () => {
    const message = itemOf(store.changes({ initial: true, tables: ['tasks'] }));
    expectTypeOf(message.marker).toEqualTypeOf<'reset' | 'loaded' | 'caughtUp' | 'progress' | undefined>();
    if (message.marker === 'reset' || message.marker === 'loaded') {
      expectTypeOf(message.tables).toEqualTypeOf<readonly 'tasks'[]>();
      expectTypeOf(message.load).toEqualTypeOf<string>();
    } else if (message.marker === undefined) {
      expectTypeOf(message.tables).toEqualTypeOf<undefined>();
      expectTypeOf(message.load).toEqualTypeOf<string | undefined>();
    }
    if (message.marker === 'caughtUp' || message.marker === 'progress')
      expectTypeOf(message.load).toEqualTypeOf<undefined>();
  });

  it('has the rows of the selected tables, and the data of the selected events', () => {
    const message = itemOf(store.changes({ name: 'a', tables: ['tasks'], events: ['Shipped'] }));
    expectTypeOf(message.changes[0]!.key).toEqualTypeOf<string>();
    expectTypeOf(message.changes[0]!.after).toEqualTypeOf<Task | undefined>();
    expectTypeOf(message.events[0]!.data).toEqualTypeOf<{ id: string; n: number }>();
    for (const change of itemOf(store.changes({ initial: true })).changes) {
      expectTypeOf(change.table).toEqualTypeOf<'tasks' | 'seats'>();
      if (change.table === 'seats') expectTypeOf(change.after?.place).toEqualTypeOf<number | undefined>();
    }
  });

  it('passes typed rows to `where`', () => {
    store.changes({
      initial: true,
      tables: ['tasks'],
      where: ({ after }) => {
        expectTypeOf(after).toEqualTypeOf<Task | undefined>();
        return true;
      },
    });
  });

  it('refuses unknown names, and its options on a plain stream', () => {
    // @ts-expect-error -- no such table
    store.changes({ name: 'a', tables: ['task'] });
    // @ts-expect-error -- no such event
    store.changes({ name: 'a', events: ['shipped'] });
    // @ts-expect-error -- a plain stream has no acknowledgements
    store.changes({ maxUnacked: 10 });
  });

  it('has messages that the formats accept without options', () => {
    const message = itemOf(store.changes({ name: 'a', initial: true }));
    expectTypeOf(toDebezium(message)).toEqualTypeOf<DebeziumChange[]>();
    expectTypeOf(toCloudEvents(message)).toEqualTypeOf<CloudEvent[]>();
  });
});

describe('a plain stream', () => {
  it('has batches without `ack`', () => {
    expectTypeOf(itemOf(store.changes())).not.toHaveProperty('ack');
    expectTypeOf(itemOf(store.changes({}))).not.toHaveProperty('ack');
    expectTypeOf(itemOf(store.changes({ from: 1, tables: ['tasks'] }))).toEqualTypeOf<Batch<Pick<S, 'tasks'>, E>>();
    expectTypeOf(itemOf(store.changes({ markers: true }))).toEqualTypeOf<Batch<S, E> | Marker>();
  });
});

describe('a `ReadableStore` of a user', () => {
  it('needs no subscriptions', () => {
    interface Wrapper extends Omit<CheckableStore<S, E>, 'changes'> {
      changes<N extends keyof S, M extends keyof E>(
        options?: StreamOptions<S, N, M>,
      ): Observable<Batch<Pick<S, N>, Pick<E, M>>>;
    }
    expectTypeOf<Wrapper>().toExtend<ReadableStore<S, E>>();
    expectTypeOf<Wrapper>().not.toExtend<CheckableStore<S, E>>();
    expectTypeOf(store).toExtend<CheckableStore<S, E>>();
  });
});
