import * as t from 'io-ts';
import { NonEmptyString } from 'io-ts-types';
import { describe, expect, expectTypeOf, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { eventsOf } from '../../../../src/entries/fp.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, event, openStore, planRelease, readSnapshot } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const Paid = t.strict({ type: t.literal('Paid'), sum: t.number });
const Noted = t.intersection([t.type({ type: t.literal('Noted') }), t.partial({ text: t.string })]);
const Closed = t.readonly(t.type({ type: t.literal('Closed') }));
const Happened = t.union([Paid, t.readonly(t.union([Noted, Closed]))]);
const events = eventsOf(Happened);
const paid = { type: 'Paid', sum: 5 } as const;

describe('eventsOf', () => {
  it('names the members of nested unions by their tags', () => {
    expect(events).toEqual({ Paid, Noted, Closed });
    expectTypeOf<keyof typeof events>().toEqualTypeOf<'Paid' | 'Noted' | 'Closed'>();
    expectTypeOf<t.TypeOf<typeof events.Paid>>().toEqualTypeOf<{ type: 'Paid'; sum: number }>();
  });

  it('emits any value of the union, and validates it', () => {
    using store = createStore({ events: eventsOf(Happened) });
    const record = (one: t.TypeOf<typeof Happened>) => store.transact((tx) => tx.emit(one.type, one));
    expect(record(paid).events).toMatchObject([{ type: 'Paid', data: paid }]);
    // @ts-expect-error the data is of another member
    expect(() => store.transact((tx) => tx.emit('Closed', paid))).toThrow('Closed');
    expect(event(events.Paid, { personal: [] }).is(paid)).toBe(true);
  });

  it('does not take a constant, an enum or a branded string for the tag', () => {
    const common = { version: t.literal('v1'), id: NonEmptyString, unit: t.keyof({ kg: null, g: null }) };
    const found = eventsOf(
      t.union([t.type({ ...common, _tag: t.literal('A') }), t.type({ ...common, _tag: t.literal('B') })]),
    );
    expect(Object.keys(found)).toEqual(['A', 'B']);
    expectTypeOf<keyof typeof found>().toEqualTypeOf<'A' | 'B'>();
  });

  it('needs the name of a tag that is ambiguous or shared', () => {
    const Cash = t.type({ type: t.literal('Paid'), by: t.literal('cash') });
    expect(() => eventsOf(Cash)).toThrow('it could be type or by');
    expect(eventsOf(Cash, 'by').cash).toBe(Cash);
    const shared = t.union([Paid, Cash, Closed]);
    expect(() => eventsOf(shared)).toThrow('no field has a different string literal');
    expect([paid, { type: 'Paid', by: 'cash' }].every(eventsOf(shared, 'type').Paid.is)).toBe(true);
  });

  it('gives each member the fields of an envelope', () => {
    const Base = t.type({ id: t.string, type: t.string });
    expect(Object.keys(eventsOf(t.intersection([Happened, Base])))).toEqual(['Paid', 'Noted', 'Closed']);
    using store = createStore({ events: eventsOf(t.intersection([Base, Happened])) });
    const data = { ...paid, id: 'a' };
    expect(store.transact((tx) => tx.emit('Paid', data)).events).toMatchObject([{ data }]);
    // @ts-expect-error the id is missing
    expect(() => store.transact((tx) => tx.emit('Paid', paid))).toThrow('id');
  });

  it('takes a t.keyof with one key for a tag, and explains how to split others', () => {
    expect(Object.keys(eventsOf(t.union([Paid, t.type({ type: t.keyof({ A: null }) })])))).toEqual(['Paid', 'A']);
    const Several = t.union([Paid, t.type({ type: t.keyof({ A: null, B: null }) })]);
    expect(() => eventsOf(Several)).toThrow('a t.literal for each');
    expect(() => eventsOf(Several, 'type')).toThrow('a t.literal for each');
  });

  it('keeps the refinement of a member, and refuses that of a union', () => {
    const Positive = t.refinement(Paid, ({ sum }) => sum > 0);
    expect(eventsOf(t.union([Positive, Closed])).Paid).toBe(Positive);
    expect(() => eventsOf(t.refinement(Happened, Paid.is), 'type')).toThrow('must be a required string literal');
  });

  it.each([undefined, t.string, t.union([Paid, t.partial({ type: t.literal('A') })])])('refuses input %#', (given) => {
    expect(() => eventsOf(given as never)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid' }));
  });
});

describe('a store with only events', () => {
  it('has no tables, and resumes from a snapshot', async () => {
    using store = createStore({ events });
    store.transact((tx) => tx.emit('Paid', paid, { stream: 'a' }));
    // @ts-expect-error there is no such table
    expect(store.now()['orders']).toBeUndefined();
    using copy = createStore({ events, snapshot: await readSnapshot(await store.snapshot().toBytes()) });
    expect(copy.transact((tx) => tx.emit('Paid', paid, { stream: 'a' })).result.position).toBe(2);
  });

  it('reopens and follows a log', async () => {
    const blocks = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(blocks.open()), { name: 'items', writers: 'many' });
    for (const position of [1, 2]) {
      await using store = await openStore({ events, log, retain: 'all' });
      expect((await store.transact((tx) => tx.emit('Paid', paid, { stream: 'a' }))).result.position).toBe(position);
    }
    await using reader = await openStore({ events, log, readOnly: true });
    expect(reader.lastBatch()?.events).toMatchObject([{ data: paid }]);
    expect((await planRelease({ events, log })).problems).toEqual([]);
  });

  it('can be a state machine', () => {
    const pay = commandOn({}, events)(Paid, (tx, data) => tx.emit('Paid', data).type);
    const fsm = createFsm({ tables: {}, events, commands: { pay } });
    expect(fsm.apply({ index: 1, term: 1, data: fsm.encode('pay', paid) })).toMatchObject({ value: 'Paid' });
  });

  it('needs at least one event type', () => {
    expect(() => createStore({ events: {} })).toThrow('must have at least one table');
  });
});
