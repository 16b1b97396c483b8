import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import { createStore, decideOn, decider, readSnapshot, type FactOf } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { eventually } from '../../../support/async/eventually.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  dataIn,
  emit,
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
  type Release,
} from '../../../support/stores/releases.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const Sum = z.object({ n: z.int() });
const account = decider({
  initialState: () => 0,
  evolve: (sum: number, { data }: FactOf<{ Booked: typeof Sum }>) => sum + data.n,
  decide: (n: number, sum: number) => (sum < n ? [] : { type: 'Booked' as const, data: { n: -n } }),
});
const withdraw = (stream: string) => (store: Store) =>
  store.transact((tx) => decideOn(tx as never, stream, account, 1));

describe.each([
  ['without snapshots', false],
  ['with a snapshot of each release', true],
])('an older release, %s', (_, snapshots) => {
  describe('that changes a list', () => {
    const cart = (more = {}) => users({ items: z.array(z.object({ sku: z.string(), n: z.int(), ...more })) });
    const [older, newer] = [cart(), cart({ coupon: text })];
    const item = (sku: string, n: number, coupon?: string) => ({ sku, n, ...(coupon && { coupon }) });
    const itemsAfter = async (items: object[], stored = [item('tea', 1, 'T'), item('jam', 1, 'J')]) => {
      const { run } = releaseFolder(snapshots);
      await run(older, put('users', { id: 'a', items: [] }));
      await run(newer, put('users', { id: 'a', items: stored }));
      await run(older, (store) => store.transact((tx) => tx['users']!.update('a', { items })));
      return (await run(newer, rowsOf('users')))[0]!['items'];
    };

    it('keeps the unknown fields of items that it moves or edits', async () => {
      const items = await itemsAfter([item('oat', 1), item('jam', 1), item('tea', 2)]);
      expect(items).toEqual([item('oat', 1), item('jam', 1, 'J'), item('tea', 2, 'T')]);
    });

    it('removes the unknown fields of an item that it removes', async () => {
      expect(await itemsAfter([item('jam', 1)])).toEqual([item('jam', 1, 'J')]);
    });

    it('is refused if unknown fields could end up in another item', async () => {
      const refusal = { code: 'SchemaIncompatible', path: 'items' };
      await expect(itemsAfter([item('oat', 1), item('jam', 1)])).rejects.toMatchObject(refusal);
    });

    it('is refused if it moves an item whose first field has the same value as in other items', async () => {
      const moved = itemsAfter([item('tea', 2), item('tea', 3)], [item('tea', 1, 'A'), item('tea', 2)]);
      await expect(moved).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    });

    it('matches items that look equal by position, and is refused if it removes only one of them', async () => {
      const both = [item('tea', 1, 'A'), item('tea', 1, 'B')];
      const edited = await itemsAfter([item('tea', 2), item('tea', 1)], both);
      expect(edited).toEqual([item('tea', 2, 'A'), item('tea', 1, 'B')]);
      await expect(itemsAfter([item('tea', 1)], both)).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    });
  });

  it('keeps an unknown field only as long as its object stays in the same branch of a union', async () => {
    const paying = (card = {}, bank = {}) => {
      const ways = [
        z.object({ by: z.literal('card'), n: z.int(), ...card }),
        z.object({ by: z.literal('bank'), ...bank }),
      ];
      return users({ pay: z.union(ways) });
    };
    const [older, newer] = [paying(), paying({ ref: text }, { ref: z.int().optional() })];
    const { run } = releaseFolder(snapshots);
    const pay = (value: object) => (store: Store) => store.transact((tx) => tx['users']!.update('a', { pay: value }));
    await run(older, put('users', { id: 'a', pay: { by: 'bank' } }));
    await run(newer, pay({ by: 'card', n: 1, ref: 'R' }));
    await run(older, pay({ by: 'card', n: 2 }));
    expect(await run(newer, rowsOf('users'))).toEqual([{ id: 'a', pay: { by: 'card', n: 2, ref: 'R' } }]);
    await run(older, pay({ by: 'bank' }));
    expect(await run(newer, rowsOf('users'))).toEqual([{ id: 'a', pay: { by: 'bank' } }]);
  });

  it('keeps unknown fields in maps and unions, and through an undo', async () => {
    const { run } = releaseFolder(snapshots);
    const shapes = (more: object) => {
      const round = z.object({ kind: z.literal('round'), r: z.int(), ...more });
      return users({ byName: z.record(z.string(), z.union([round, z.object({ kind: z.literal('dot') })])) });
    };
    await run(shapes({}), put('users', { id: 'a', byName: {} }));
    const byName = { x: { kind: 'round', r: 1, color: 'red' }, y: { kind: 'round', r: 2, color: 'blue' } };
    await run(shapes({ color: text }), put('users', { id: 'a', byName }));
    const change = put('users', { id: 'a', byName: { x: { kind: 'round', r: 5 } } });
    await run(shapes({}), change, (store) => store.undo(store.head));
    expect(await run(shapes({ color: text }), rowsOf('users'))).toEqual([{ id: 'a', byName }]);
  });

  it('keeps the unknown fields of events in the state', async () => {
    const { run } = releaseFolder(snapshots);
    const withType = (Added: z.ZodType) => ({ streamsAsState: true, events: { Added } });
    await run(withType(Sum.extend({ coupon: text })), emit('Added', { n: 1, coupon: 'HALF' }));
    expect(await run(withType(Sum), dataIn('s'))).toEqual([{ n: 1 }]);
    expect(await run(withType(Sum.extend({ coupon: text })), dataIn('s'))).toEqual([{ n: 1, coupon: 'HALF' }]);
  });

  it('works with a new enum value until a row has it', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const [older, newer] = [users({ state: z.enum(['a', 'b']) }), users({ state: z.enum(['a', 'b', 'c']) })];
    await run(older, put('users', { id: '1', state: 'a' }));
    await run(newer, put('users', { id: '2', state: 'b' }));
    expect(await run(older, rowsOf('users'))).toHaveLength(2);
    await run(newer, put('users', { id: '2', state: 'c' }));
    const before = bytes();
    const message = expect.stringMatching(/this release is older.*users: state is "c".*Deploy the newer release/);
    await expect(run(older)).rejects.toMatchObject({ reason: 'ReleaseTooOld', table: 'users', message });
    expect(bytes()).toBe(before);
  });

  describe.each([false, true])('that lacks an event type, with streams as state: %s', (streamsAsState) => {
    const older = { streamsAsState, events: { Booked: Sum } };
    const newer = { streamsAsState, events: { Booked: Sum, Moved: Sum } };
    const write = [emit('Booked', { n: 1 }), emit('Moved', { n: -1 }), emit('Booked', { n: 1 }, 'other')];

    it('is refused on a stream with events of that type, but can use other streams', async () => {
      const { run } = releaseFolder(snapshots);
      await run(older, put('other', { id: 'a' }));
      await run(newer, ...write);
      await expect(run(older, withdraw('s'))).rejects.toMatchObject({ reason: 'ReleaseTooOld', event: 'Moved' });
      expect(await run(older, withdraw('other'))).toMatchObject({ events: [{ position: 2 }] });
    });

    it('is refused if a later deploy has retired the type, and accepted if it has dropped it', async () => {
      const { run } = releaseFolder(snapshots);
      await run(newer, ...write);
      const refusal = { reason: 'EventsRetired', event: 'Moved' };
      await expect(run({ ...older, retired: ['Moved'] }, withdraw('s'))).rejects.toMatchObject(refusal);
      expect(await run({ ...older, drop: ['Moved'] }, withdraw('s'))).toMatchObject({ events: [{ stream: 's' }] });
    });
  });
});

describe('two releases on a shared log', () => {
  const joiner = (medium = new BlockMedium()) => {
    const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });
    return (release: Release) => openRelease(release, log());
  };

  it('count the events of each other', async () => {
    const join = joiner();
    await using older = await join({ events: { Booked: Sum } });
    await using newer = await join({ events: { Booked: Sum, Moved: Sum } });
    await emit('Booked', { n: 1 })(newer);
    await emit('Moved', { n: -1 })(newer);
    await older.sync();
    const expecting = older.transact((tx) => tx.emit('Booked', { n: 1 }, {}), { expect: { stream: 's', is: 1 } });
    await expect(expecting).rejects.toMatchObject({ code: 'Conflict' });
    await expect(withdraw('s')(older)).rejects.toMatchObject({ reason: 'ReleaseTooOld' });
    expect(await emit('Booked', { n: 2 })(older)).toMatchObject({ events: [{ position: 3 }] });
  });

  it('write the same rows under their own names, also if they open an empty log at once', async () => {
    const join = joiner();
    const renamed = users({ phone: text }, { fields: { phone: { aliases: ['tel'] } } });
    const stores = await Promise.all([join(users({ tel: text })), join(renamed)]);
    await using older = stores[0];
    await using newer = stores[1];
    await Promise.all([put('users', { id: 'a', tel: '1' })(older), put('users', { id: 'b', phone: '2' })(newer)]);
    await Promise.all([older.sync(), newer.sync()]);
    expect(rowsOf('users')(older).map((row) => row['tel'])).toEqual(['1', '2']);
    expect(rowsOf('users')(newer).map((row) => row['phone'])).toEqual(['1', '2']);
  });

  it.each<[string, Release]>([
    ['a migrated row', { ...users({ state: z.enum(['a', 'b']) }), migrate: { users: { 2: (row: object) => row } } }],
    ['a new enum value', users({ state: z.enum(['a', 'b']) })],
  ])('reject a write of the older release just after %s', async (_, release) => {
    const medium = new BlockMedium();
    const join = joiner(medium);
    const onError = vi.fn();
    const older = await join({ ...users({ state: z.enum(['a']) }), onError });
    await put('users', { id: '1', state: 'a' })(older);
    await using newer = await join(release);
    await older.sync();
    const wake = vi.spyOn(medium, 'wake').mockReturnValue();
    await put('users', { id: '2', state: 'b' })(newer);
    const append = vi.spyOn(medium, 'append');
    const refused = expect(put('users', { id: '3', state: 'a' })(older)).rejects.toThrow('cannot be read');
    await eventually(() => expect(append).toHaveBeenCalled());
    wake.mockRestore();
    medium.wake();
    await refused;
    await older.close();
    expect(onError.mock.calls).toMatchObject([[{ reason: 'ReleaseTooOld' }]]);
  });

  it('stop the older release when the newer release drops what it defines', async () => {
    const join = joiner();
    const onError = vi.fn();
    await using older = await join({ ...users({ tel: text }), onError });
    await put('users', { id: 'a', tel: '1' })(older);
    await using newer = await join({ ...users({}), drop: ['users.tel'] });
    await expect(put('users', { id: 'b', tel: '2' })(older)).rejects.toThrow(/closed|cannot be read/);
    expect(onError.mock.calls[0]![0].message).toContain('a newer release has dropped users.tel');
    await newer.sync();
    expect(rowsOf('users')(newer)).toEqual([{ id: 'a' }]);
  });
});

describe('a snapshot', () => {
  const bytesOf = (store: Store) => store.snapshot().toBytes();

  it('carries the history from one store in memory to the next', async () => {
    const newer = createStore(
      users({ name: z.string() }, { fields: { name: { aliases: ['title'] } } }),
    ) as unknown as Store;
    await put('users', { id: 'a', name: 'x' })(newer);
    const older = createStore({ ...users({ title: z.string() }), snapshot: await readSnapshot(await bytesOf(newer)) });
    expect(rowsOf('users')(older as unknown as Store)).toEqual([{ id: 'a', title: 'x' }]);
  });

  it('is restored with later renames and drops, but the release that wrote it regains dropped fields', async () => {
    const { run } = releaseFolder();
    const first = users({ tel: text, note: text });
    const backup = await run<Uint8Array>(first, put('users', { id: 'a', tel: '1', note: 'n' }), bytesOf);
    const restore = (store: Store) => store.restore(backup);
    await run({ ...users({ phone: text }, { fields: { phone: { aliases: ['tel'] } } }), drop: ['users.note'] });
    const third = users({ phone: text, note: z.int().optional() });
    await run(third, restore);
    expect(await run(third, rowsOf('users'))).toEqual([{ id: 'a', phone: '1' }]);
    await run(first, restore);
    expect(await run(first, rowsOf('users'))).toEqual([{ id: 'a', tel: '1', note: 'n' }]);
  });
});
