/**
 * Random histories, from which random rows and fields are erased. A naive model keeps the batches as plain data, and
 * replaces each old address by searching all of their strings. All addresses are different, so none may remain.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { avro } from '../../../../../src/entries/avro.js';
import { event, json, openReplica, openStore, projection, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import type { AnyBatch } from '../../../../../src/log/batch.js';
import { erasedId } from '../../../../../src/log/erasure/erased-ids.js';
import { OwnedFolder } from '../../../../support/folders/temporary-folders.js';
import { runs } from '../../../../support/setup/runs.js';

const Person = t.strict({ id: t.string, email: t.string, age: t.Int });
const people = table(Person, { primaryKey: 'id', indexes: { byEmail: { on: ['email'], unique: true } } });
const NOBODY = { to: 'nobody', words: [] };
const Greeted = event(t.strict({ person: t.string, to: t.string, words: t.array(t.string) }), {
  personal: { table: 'people', key: 'person', fields: NOBODY, from: { to: 'email', words: 'email' } },
});
const events = { Greeted };
const contacts = table(t.strict({ id: t.string, lines: t.array(t.string) }), { primaryKey: 'id' });
const copies = projection({
  name: 'copies',
  version: 1,
  sources: { people },
  events,
  tables: { contacts },
  on: {
    changes: {
      people: (tx, { key, after }) => {
        if (after === undefined) tx.contacts.delete(key);
        else
          tx.contacts.put({
            id: key,
            lines: [`to ${after.email}`, ...(tx.contacts.get(key)?.lines ?? [])].slice(0, 3),
          });
      },
    },
  },
});
const definitions = { tables: { people }, events, projections: [copies] };
const eraseIn = ['all:ids', { place: 'all:meta', by: 'by' }];
type Person = t.TypeOf<typeof Person>;

const person = fc.constantFrom('pa', 'pb', 'pc');
const action = fc.oneof(
  { weight: 8, arbitrary: fc.record({ do: fc.constant('put' as const), id: person, greets: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('delete' as const), id: person }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('erase fields' as const), id: person }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('erase row' as const), id: person }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('save' as const), id: person }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('reopen' as const), id: person }) },
);

/** The past rows of a projection go if they had erased values. */
const withoutCopies = (batch: { readonly changes: readonly { readonly table: string }[] }) => ({
  ...batch,
  changes: batch.changes.filter((change) => change.table === 'people'),
});

/** Batches as plain data, by offset. */
class Model {
  readonly batches: AnyBatch[] = [];
  readonly gone: string[] = [];

  /** The addresses that a person has had. */
  addressesOf(id: string): string[] {
    const rows = this.batches.flatMap(({ changes }) =>
      changes.filter((one) => one.table === 'people' && one.key === id),
    );
    const addresses = rows
      .flatMap(({ before, after }) => [before, after])
      .flatMap((row) => (row === undefined ? [] : (row as Person).email));
    return [...new Set(addresses)];
  }

  erase(id: string, by: string, isWhole: boolean): void {
    const old = this.addressesOf(id);
    this.gone.push(...old);
    const replaced = (value: unknown): unknown => {
      if (typeof value === 'string') return old.reduce((text, address) => text.replaceAll(address, by), value);
      if (Array.isArray(value)) return value.map(replaced);
      if (typeof value !== 'object' || value === null) return value;
      return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, replaced(item)]));
    };
    for (const [i, batch] of this.batches.entries()) {
      const isNamed = old.some((address) => batch.id?.includes(address) === true);
      const kept = batch.changes.filter((change) => !isWhole || change.key !== id);
      // Metadata of earlier erasures name the row.
      const { key, ...erases } = (batch.meta['erases'] ?? {}) as { readonly key?: unknown };
      const meta = isWhole && key === id ? { ...batch.meta, erases } : batch.meta;
      const data = { ...NOBODY, person: isWhole ? 'erased' : id };
      const greetings = batch.events.map((one) => (one.data['person'] === id ? { ...one, data } : one));
      const parts = { id: isNamed ? erasedId(batch.id!) : batch.id, meta, changes: kept, events: greetings };
      this.batches[i] = replaced({ ...batch, ...parts }) as AnyBatch;
    }
  }

  /** The people after a batch. */
  peopleAt(offset: number): readonly unknown[] {
    const rows = new Map<unknown, unknown>();
    for (const { changes } of this.batches.slice(0, offset))
      for (const { table: name, key, after } of changes)
        if (name === 'people')
          if (after === undefined) rows.delete(key);
          else rows.set(key, after);
    return [...rows].sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)).map(([, row]) => row);
  }
}

const filesIn = (dir: string): readonly Buffer[] =>
  readdirSync(dir, { recursive: true, withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? readFileSync(join(entry.parentPath, entry.name)) : [],
  );

const open = (dir: string, codec: typeof avro) =>
  openStore({ ...definitions, log: fileLog({ dir, codec, segmentBytes: 4000 }) });
type Store = Awaited<ReturnType<typeof open>>;
const openCopy = () => openReplica(definitions);
type ReplicaStore = ReturnType<typeof openCopy>['store'];

/** Compares the batches and states of a store with those of the model. */
async function compare(store: Store | ReplicaStore, model: Model): Promise<void> {
  for (const [i, batch] of model.batches.entries()) {
    expect(withoutCopies(await store.batch(i + 1))).toEqual(withoutCopies(batch));
    expect([...(await store.asOf(i + 1)).people.scan()]).toEqual(model.peopleAt(i + 1));
  }
  expect(store.head).toBe(model.batches.length);
  const contactsNow = JSON.stringify([...(await store.asOf(store.head)).contacts.scan()]);
  expect(model.gone.filter((address) => contactsNow.includes(address))).toEqual([]);
}

it('the history after erasures is that of a naive model, and no file has an erased value', async () => {
  const scenario = fc.tuple(fc.constantFrom(avro, json), fc.array(action, { minLength: 5, maxLength: 30 }));
  await fc.assert(
    fc.property(scenario, async ([codec, actions]) => {
      using folder = new OwnedFolder();
      const dir = folder.path;
      const model = new Model();
      let store = await open(dir, codec);
      const replica = openCopy();
      let following = replica.follow(store);
      const record = async (): Promise<void> => void model.batches.push(structuredClone(await store.batch(store.head)));
      try {
        for (const [i, { do: what, id, ...more }] of actions.entries()) {
          const email = `mail-${i}@example.org`;
          if (what === 'put') {
            const write = (tx: Parameters<Parameters<Store['transact']>[0]>[0]): void => {
              tx.people.put({ id, email, age: i });
              const known = model.addressesOf(id).at(-1) ?? email;
              if ('greets' in more && more.greets)
                tx.emit('Greeted', { person: id, to: email, words: [known, `<${known}>`] });
            };
            await store.transact(write, { id: `put ${email}`, meta: { by: email } });
            await record();
          }
          if (what === 'delete' && (await store.transact((tx) => tx.people.delete(id))).appended !== false)
            await record();
          if (what === 'save' && store.head > 0) await store.saveSnapshot();
          if (what === 'erase fields' && store.now().people.has(id)) {
            await store.erase({ table: 'people', key: id }, { eraseIn, fields: { email: `gone-${i}@example.org` } });
            model.erase(id, `gone-${i}@example.org`, false);
            await record();
          }
          if (what === 'erase row') {
            await store.erase({ table: 'people', key: id }, { eraseIn });
            model.erase(id, 'erased', true);
            await record();
          }
          if (what === 'reopen') {
            await replica.store.waitFor(store.head);
            await store.close();
            await following;
            store = await open(dir, codec);
            following = replica.follow(store);
          }
        }
        await compare(store, model);
        await replica.store.waitFor(store.head);
        await compare(replica.store, model);
        store.check();
        await store.close();
        for (const bytes of filesIn(dir)) for (const address of model.gone) expect(bytes.includes(address)).toBe(false);
        expect(await fileLog({ dir, codec }).verify()).toMatchObject({ isWhole: true, isClean: true });
        store = await open(dir, codec);
        await compare(store, model);
      } finally {
        replica.close();
        await store.close();
      }
    }),
    { numRuns: runs(60) },
  );
});
