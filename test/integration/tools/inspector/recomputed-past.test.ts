import { describeSchema } from 'memoir';
import { inspector } from 'memoir/inspector';
import { expect, it } from 'vitest';

import { ledgerInFolder } from '../../../support/projections/ledger-logs.js';
import { DERIVED, projectionsOf, type LedgerStore } from '../../../support/projections/ledger.js';
import { serve, sqlOn } from '../../../support/stores/inspected-store.js';

const sql = sqlOn(describeSchema({ tables: projectionsOf(2)[0].tables }));

async function answersOf(store: object) {
  const { get, find } = await serve(inspector(store as LedgerStore, { sql }));
  async function series(values: Record<string, string | number>): Promise<readonly unknown[]> {
    const answer = await get('series', { every: 3_600_000, ...values });
    if ('problem' in answer) throw new Error(answer.problem);
    return [...answer.points, ...(answer.next === undefined ? [] : await series({ ...values, ...answer.next }))];
  }
  const answers: unknown[] = [(await get('schema')).tables];
  for (const table of DERIVED) {
    const { rows } = await get('rows', { table, at: 28, since: 15 });
    answers.push(rows, await get('row', { table, key: rows[0]!.key, at: 20 }), await series({ table }));
  }
  answers.push(await find({ table: 'balances', where: 'cents<0' }), await find({ table: 'postings', where: 'n=4' }));
  answers.push(await series({ table: 'postings', where: 'n>3' }));
  answers.push(await series({ text: 'select sum(cents) as n from balances' }));
  return answers;
}

it.each([
  ['a corrected fold', [{ version: 1 }, { version: 2 }]],
  ['a projection that was never deployed', [{ version: 0 }]],
])('shows the past of %s as that of a new store', async (_, releases) => {
  const ledger = ledgerInFolder();
  await (await ledger.deploy(releases)).close();
  await using store = await ledger.open({ version: 2, readOnly: true });
  expect(await answersOf(store)).toEqual(await answersOf(ledger.oracle(2, store.head)));
});

it('counts the rows of a recomputed table only if it is being viewed', async () => {
  await using store = await ledgerInFolder().deploy([{ version: 1 }, { version: 2, keep: 'all' }]);
  const { get } = await serve(inspector(store));
  const { sizes } = await get('moment', { at: 30, table: 'owners' });
  expect(sizes.map(([name]) => name).filter((name) => DERIVED.includes(name))).toEqual(['owners']);
});
