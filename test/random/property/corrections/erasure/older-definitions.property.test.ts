/**
 * Random rows under definitions that change from one release to the next, from which random values are erased. An
 * erasure may be refused, but must not leave a value or a log that reads differently from the store.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { avro } from '../../../../../src/entries/avro.js';
import { json, openStore, table, type DurableStore } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { filesIn } from '../../../../support/folders/folder-contents.js';
import { OwnedFolder } from '../../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../../support/logs/fast-disk.js';
import { runs } from '../../../../support/setup/runs.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

type Row = Readonly<Record<string, unknown>>;

/** The releases: literals become texts, integers numbers, and required fields optional; some get other names. */
const releases = [
  table(t.strict({ id: t.string, mail: t.string, kind: t.keyof({ x: null, y: null }), n: t.Int }), {
    primaryKey: 'id',
  }),
  table(t.strict({ id: t.string, mail: t.string, kind: t.string, n: t.number, more: t.string }), {
    primaryKey: 'id',
    fields: { more: { default: 'none' } },
  }),
  table(
    t.intersection([
      t.strict({ id: t.string, kind: t.union([t.string, t.null]), more: t.string }),
      t.partial({ email: t.string, n: t.number }),
    ]),
    { primaryKey: 'id', fields: { more: { default: 'none' }, email: { aliases: ['mail'] } } },
  ),
] as const;
const mailOf = (release: number): string => (release === 2 ? 'email' : 'mail');

const id = fc.constantFrom('pa', 'pb', 'pc');
const action = fc.oneof(
  { weight: 5, arbitrary: fc.record({ do: fc.constant('put' as const), id, n: fc.nat(3) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('save' as const), id, n: fc.nat(0) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('erase' as const), id, n: fc.nat(6) }) },
);

/** What a store with any release of the table can do. */
interface Store extends Pick<DurableStore<never>, 'head' | 'batch' | 'close' | 'check'> {
  saveSnapshot(): Promise<number>;
  asOf(offset: number): Promise<{ readonly rows: { scan(): Iterable<Row> } }>;
  transact(body: (tx: { readonly rows: { put(row: Row): void } }) => void, options: object): Promise<unknown>;
  erase(row: { readonly table: 'rows'; readonly key: string }, options: object): Promise<unknown>;
}

const contentOf = (store: Store) =>
  Array.fromAsync({ length: store.head }, async (_, i) => [
    await store.batch(i + 1),
    [...(await store.asOf(i + 1)).rows.scan()],
  ]);

it('erasing data of older schemas leaves no erased value in files, and the same state on reopening', async () => {
  const actions = fc.array(action, { minLength: 3, maxLength: 10 });
  const scenario = fc.tuple(fc.constantFrom(avro, json), fc.tuple(actions, actions, actions));
  await fc.assert(
    fc.property(scenario, async ([codec, [first, ...later]]) => {
      using folder = new OwnedFolder();
      const dir = folder.path;
      let release = 0;
      const open = async () => {
        const log = fileLog({ dir, codec, segmentBytes: 3000, host: { disk: fastDisk } });
        return (await openStore({ tables: { rows: releases[release]! }, log })) as unknown as Store;
      };
      let store = await open();
      const mails = new Map<string, string[]>();
      const gone: string[] = [];
      try {
        const all = [...first, ...later.flatMap((of) => ['upgrade' as const, ...of])];
        for (const [i, one] of all.entries()) {
          if (one === 'upgrade') {
            await store.close();
            release++;
            store = await open();
            continue;
          }
          const { do: what, id: key, n } = one;
          const field = mailOf(release);
          if (what === 'put') {
            const mail = `mail-${i}@example.org`;
            mails.set(key, [...(mails.get(key) ?? []), mail]);
            const row = {
              id: key,
              [field]: mail,
              kind: n > 1 ? 'x' : 'y',
              n,
              ...(release > 0 && { more: `more ${n}` }),
            };
            await store.transact((tx) => tx.rows.put(row), { id: `put ${mail}`, meta: { actor: key, by: mail } });
          }
          if (what === 'save' && store.head > 0) await store.saveSnapshot();
          if (what !== 'erase' || !mails.has(key)) continue;
          const others = [
            { kind: release === 2 ? null : 'x' },
            { n: release === 0 ? 9 : 0.5 },
            release === 0 ? { n: 1 } : { more: '' },
          ];
          const fields = [undefined, undefined, { [field]: `gone-${i}` }, { [field]: 'gone' }, ...others][n];
          const before = await contentOf(store);
          try {
            await eraseAsAdvised(store as never, { table: 'rows', key }, { ...(fields && { fields }) });
            if (fields !== undefined && !(field in fields)) continue;
            gone.push(...mails.get(key)!);
            mails.delete(key);
          } catch (error) {
            expect(['SchemaIncompatible', 'RowNotFound']).toContain((error as { readonly code?: string }).code);
            expect(await contentOf(store)).toEqual(before);
          }
        }
        store.check();
        const content = await contentOf(store);
        await store.close();
        store = await open();
        expect(await contentOf(store)).toEqual(content);
        const files = [...filesIn(dir).values()];
        expect(gone.filter((mail) => files.some((bytes) => bytes.includes(mail)))).toEqual([]);
      } finally {
        await store.close();
      }
    }),
    { numRuns: runs(30) },
  );
});
