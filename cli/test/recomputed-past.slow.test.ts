import { join } from 'node:path';

import { readAt, type ReadableStore, type Tables } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { Ledger } from '../../test/support/projections/ledger.js';
import { memoir, valuesIn } from './support/memoir.js';

const DEFINITIONS = ['--definitions', join(import.meta.dirname, 'support/ledger-store.ts')];

async function deployed(versions: readonly number[]) {
  const dir = testFolder();
  const ledger = new Ledger(() => fileLog({ dir, fsync: 'never' }));
  await using store = await ledger.deploy(versions.map((version) => ({ version })));
  const { head } = store;
  async function run(command: string, ...args: readonly string[]) {
    const format = command === 'export' ? ['--format', 'ndjson'] : ['--json'];
    const ended = await memoir(command, dir, ...args, ...DEFINITIONS, ...format);
    expect(ended, [command, ...args].join(' ')).toMatchObject({ code: 0, err: '' });
    return valuesIn(ended);
  }
  return { run, oracleOf: (version: number) => ledger.oracle(version, head) as unknown as ReadableStore<Tables> };
}

const rowsAt = (store: ReadableStore<Tables>, table: string, at: number) =>
  readAt(store, at, (db) => [...db[table]!.scan()]);
const versionsIn = (changes: readonly { readonly before?: unknown; readonly after?: unknown }[]) =>
  changes.map(({ before, after }) => [before, after]);

it.each([
  ['corrected', [1, 2], ['balances', 'postings']],
  ['missing for a time', [3, 0, 2], ['owners']],
  ['never deployed', [0], ['peaks']],
])('reads projections that were %s as a new store does', async (_, versions, tables) => {
  const { run, oracleOf } = await deployed(versions);
  const oracle = oracleOf(2);
  for (const table of tables) {
    expect(await run('rows', table)).toEqual(await rowsAt(oracle, table, oracle.head));
    expect(await run('export', table, '--at', '20')).toEqual(await rowsAt(oracle, table, 20));
    expect(versionsIn(await run('history', table, 'a1'))).toEqual(versionsIn(await oracle.history(table, 'a1')));
    const changes = (await oracle.diff(28, 9)).filter((change) => change.table === table);
    expect(new Set(versionsIn(await run('diff', '28', '9', '--table', table)))).toEqual(new Set(versionsIn(changes)));
  }
  expect(new Set(versionsIn(await run('diff', '9')))).toEqual(new Set(versionsIn(await oracle.diff(9, oracle.head))));
  expect(await run('sql', 'select * from peaks', '--at', '27')).toEqual(await rowsAt(oracle, 'peaks', 27));
  const points = await run('sql', 'select * from postings limit 1', '--every', '1h', '--from', '5', '--to', '30');
  expect(points.length).toBeGreaterThan(2);
  for (const { at: _at, offset, ...row } of points)
    expect(row).toEqual((await rowsAt(oracle, 'postings', offset as number))[0]);
});

it('shows the figures as they were reported with --recorded', async () => {
  const { run, oracleOf } = await deployed([1, 2]);
  expect(await run('rows', 'postings', '--at', '20', '--recorded')).toEqual(await rowsAt(oracleOf(1), 'postings', 20));
});
