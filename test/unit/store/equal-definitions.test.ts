import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../src/entries/avro.js';
import { createStore, json, table } from '../../../src/entries/index.js';
import { openRelease, put, releaseFolder, rowsOf, rowsWith, text } from '../../support/stores/releases.js';

const itemsWith = (...given: Parameters<typeof rowsWith>) => ({ tables: { items: rowsWith(...given) } });
const items = rowsOf('items');

describe('stores with equal definitions', () => {
  it('compile the coder of a table once, for batches and snapshots', async () => {
    const coder = vi.fn<typeof json.coder>((...given) => json.coder(...given));
    const release = { ...itemsWith(), codec: { ...json, coder } };
    for (const folder of [releaseFolder(true), releaseFolder()])
      for (const id of ['a', 'b']) await folder.run(release, put('items', { id }));
    expect(coder).toHaveBeenCalledTimes(1);
  });

  it('keep their rows apart while they write at once, with any codec', async () => {
    const { tables } = itemsWith({ owner: z.string() }, { indexes: { byOwner: ['owner'] } });
    const releases = [avro, avro, json, json].map((codec) => ({ tables, codec }));
    const writeAndRead = async (release: (typeof releases)[number], n: number) => {
      const folder = releaseFolder(n % 2 === 0);
      const rows = Array.from({ length: 100 }, (_, i) => ({ id: `${100 + i}`, owner: `tenant${n}`.repeat(1 + i) }));
      await folder.run(release, ...rows.map((row) => put('items', row)));
      expect(await folder.run(release, items)).toEqual(rows);
      expect(new Set(folder.bytes().match(/tenant\d/g))).toEqual(new Set([`tenant${n}`]));
    };
    await Promise.all(releases.map(writeAndRead));
  });

  it('each decode the same stored schema according to their own history of renames', async () => {
    const [renamed, replaced] = [releaseFolder(), releaseFolder()];
    const now = { ...itemsWith({ title: text }), retired: ['items.name'] };
    for (const folder of [renamed, replaced])
      await folder.run(itemsWith({ name: text }), put('items', { id: 'a', name: 'x' }));
    await renamed.run(itemsWith({ title: text }, { fields: { title: { aliases: ['name'] } } }));
    await using first = await openRelease(now, renamed.log);
    await using second = await openRelease(now, replaced.log);
    expect([items(first), items(second)]).toEqual([[{ id: 'a', title: 'x' }], [{ id: 'a' }]]);
  });

  it('apply their own defaults and drops', async () => {
    const old = itemsWith({ name: text });
    for (const [title, drop] of [
      ['one', []],
      ['two', []],
      ['two', ['items.name']],
    ] as const) {
      const folder = releaseFolder();
      await folder.run(old, put('items', { id: 'a', name: 'x' }));
      const next = {
        ...itemsWith({ title: z.string() }, { fields: { title: { default: title } } }),
        drop,
        retired: drop.length === 0 ? ['items.name'] : [],
      };
      expect(await folder.run(next, items)).toEqual([{ id: 'a', title }]);
      expect(await folder.run(old, items)).toEqual([{ id: 'a', name: drop.length === 0 ? 'x' : undefined }]);
    }
  });

  it('do not get the tables and indexes that another one adds', async () => {
    const release = itemsWith({ name: z.string() });
    const [changed, other] = [releaseFolder(), releaseFolder()];
    await using first = await openRelease(release, changed.log);
    await using second = await openRelease(release, other.log);
    await first.addTable('extras', rowsWith());
    await first.addIndex('items', 'byName', { on: ['name'], unique: true });
    await put('extras', { id: 'a' })(first);
    await put('items', { id: 'a', name: 'x' }, { id: 'b', name: 'x' })(second);
    expect(second.now()['extras']).toBeUndefined();
    expect(other.bytes()).not.toContain('extras');
  });

  it('have indexes of their own, also if one writes within a transaction of another', () => {
    const tables = { items: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
    const [outer, inner, empty] = [createStore({ tables }), createStore({ tables }), createStore({ tables })];
    outer.transact((tx) => {
      tx.items.insert({ id: 'a' });
      for (const { id } of tx.items.scan()) inner.transact((other) => other.items.insert({ id: `${id}2` }));
    });
    using before = outer.now();
    outer.transact((tx) => tx.items.delete('a'));
    const views = [before, outer.now(), inner.now(), empty.now()];
    expect(views.map((view) => Array.from(view.items.scan(), ({ id }) => id))).toEqual([['a'], [], ['a2'], []]);
  });
});
