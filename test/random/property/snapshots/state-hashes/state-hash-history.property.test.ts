/**
 * Random rows under definitions that change from one release to the next: the table and its fields come and go, get
 * other defaults, and are migrated. When a release has read the log, and after each write, the hash that is kept with
 * each batch must be that of a snapshot, which is computed from the rows.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { avro } from '../../../../../src/entries/avro.js';
import { openStore, readSnapshot, table, type DurableStore } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { OwnedFolder } from '../../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../../support/logs/fast-disk.js';
import { runs } from '../../../../support/setup/runs.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../../support/stores/omissions.js';

openAsRollbacks();
allowWarnings('NameSuspicious');

type Row = Readonly<Record<string, unknown>>;

interface Store extends Pick<DurableStore<never>, 'head' | 'stateHash' | 'snapshot' | 'close' | 'check'> {
  saveSnapshot(): Promise<number>;
  transact(body: (tx: { readonly rows?: RowTable; readonly others: RowTable }) => void): Promise<unknown>;
}

interface RowTable {
  get(id: string): Row | undefined;
  put(row: Row): void;
  delete(id: string): void;
  update(id: string, fields: Row): void;
}

const field = fc.constantFrom('absent', 'dropped', 'optional', 'default 1', 'default 2');
const action = fc.record({
  do: fc.constantFrom('put', 'update', 'delete', 'save'),
  id: fc.constantFrom('x', 'y', 'z'),
});
const release = fc.record({
  hasTable: fc.integer({ max: 4, min: 0 }).map((one) => one > 0),
  fields: fc.record({ a: field, b: field }),
  /** True to add a migration step to those of earlier releases. */
  migrates: fc.boolean(),
  actions: fc.array(action, { maxLength: 4 }),
});

const others = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });

/** The names of the fields of one kind. */
const fieldsOf = (fields: Readonly<Record<string, string>>, kind: string): readonly string[] =>
  Object.keys(fields).filter((name) => fields[name]!.startsWith(kind));

/** The definition of the rows. The last migration step must return complete rows, so each one does. */
function definitionOf(fields: Readonly<Record<string, string>>, version: number) {
  const [required, optional] = [fieldsOf(fields, 'default'), fieldsOf(fields, 'optional')];
  const numbers = (names: readonly string[]): t.Props => Object.fromEntries(names.map((name) => [name, t.number]));
  const Rows = t.intersection([
    t.strict({ id: t.string, n: t.number, ...numbers(required) }),
    t.partial(numbers(optional)),
  ]);
  const defaults = required.map((name) => [name, { default: Number(fields[name]!.split(' ')[1]) }]);
  const step = (row: Row): Row => {
    const kept = [...required, ...optional].filter((name) => row[name] !== undefined).map((name) => [name, row[name]]);
    const added = required.map((name) => [name, 3]);
    return { id: row['id'], n: (row['n'] as number) + 100, ...Object.fromEntries([...added, ...kept]) };
  };
  const steps = Array.from({ length: version - 1 }, (_, i) => [i + 2, step]);
  return {
    rows: table(Rows, { primaryKey: 'id', fields: Object.fromEntries(defaults) }),
    migrate: version === 1 ? {} : { migrate: { rows: Object.fromEntries(steps) } },
    drop: fieldsOf(fields, 'dropped').map((name) => `rows.${name}`),
  };
}

/** Compares the two hashes, unless no snapshot can hold rows of several versions of a table that is not defined. */
async function check(store: Store): Promise<void> {
  store.check();
  try {
    const { stateHash } = await readSnapshot(await store.snapshot().toBytes(), { codec: avro });
    expect(store.stateHash()).toBe(stateHash);
  } catch (error) {
    if ((error as { readonly code?: string }).code !== 'SchemaIncompatible') throw error;
  }
}

const none = { a: 'absent', b: 'absent' };
const put = [{ do: 'put', id: 'x' }];
const unchanged = { hasTable: true, migrates: false, fields: none, actions: [] };

it('the state hash is that of the rows, whatever definitions they were written with', async () => {
  await fc.assert(
    fc.property(fc.array(release, { minLength: 2, maxLength: 5 }), async (releases) => {
      using folder = new OwnedFolder();
      const dir = folder.path;
      let version = 1;
      let n = 0;
      for (const { hasTable, fields, migrates, actions } of releases) {
        if (migrates) version++;
        const { rows, migrate, drop } = definitionOf(fields, version);
        const defined = hasTable ? { tables: { rows, others }, drop, ...migrate } : { tables: { others } };
        const log = fileLog({ dir, host: { disk: fastDisk } });
        const store = (await openStore({ ...defined, log, stateHash: true } as never)) as unknown as Store;
        try {
          await check(store);
          for (const { do: what, id } of actions) {
            if (what === 'save' && store.head > 0) await store.saveSnapshot().catch(() => undefined);
            const own = hasTable ? Object.fromEntries(fieldsOf(fields, 'default').map((name) => [name, n])) : {};
            await store.transact((tx) => {
              const written = tx.rows ?? tx.others;
              if (what === 'put') written.put({ id, n: n++, ...own });
              else if (written.get(id) === undefined) return;
              else if (what === 'delete') written.delete(id);
              else if (what === 'update') written.update(id, { n: n++ });
            });
            await check(store);
          }
        } finally {
          await store.close();
        }
      }
    }),
    {
      numRuns: runs(100),
      examples: [
        // A row that got a field by default is deleted, and the field is removed.
        [
          [
            { ...unchanged, actions: put },
            { ...unchanged, fields: { ...none, a: 'default 2' }, actions: [{ do: 'delete', id: 'x' }] },
            unchanged,
          ],
        ],
      ],
    },
  );
});
