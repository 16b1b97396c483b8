import { expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { balances, events, newLogs } from '../../../support/projections/balances.js';

it.each(Object.entries(newLogs))(
  'names ways to open after an online build has admitted a batch (%s)',
  async (_, newLog) => {
    const options = { events, log: newLog(), retain: 'all' as const, onError: () => undefined };
    const open = (version: number, rebuild: 'online' | 'blocking') =>
      openStore({ ...options, projections: [balances(version)], rebuild });
    const old = await open(1, 'blocking');
    await old.transact((tx) => tx.emit('Posted', { cents: 100 }));
    await old.close();
    const next = await open(2, 'online');
    const { offset } = await next.transact((tx) => tx.emit('Posted', { cents: -500 }));
    await expect(next.waitForRebuilds()).rejects.toThrow("keep `rebuild: 'online'`, also in a rollback");
    await next.close();

    // A store on a shared log opens, and reports the failure of its build afterwards.
    const failure = await open(1, 'blocking')
      .then(async (opened) => {
        await using store = opened;
        return await store.waitForRebuilds().catch(({ message, cause }: Error) => {
          expect(message.match(/rebuild: 'online'/g)).toHaveLength(1);
          return cause;
        });
      })
      .catch((error: unknown) => error);
    expect(failure).toMatchObject({
      code: 'ProjectionFailed',
      projection: 'balances',
      offset,
      cause: new Error('overdraft'),
      message: expect.stringContaining("open the store with `rebuild: 'online'`"),
    });
    const rolledBack = await open(1, 'online');
    await rolledBack.transact((tx) => tx.emit('Posted', { cents: 500 }));
    await rolledBack.close();

    await using corrected = await openStore({ ...options, projections: [balances(3, -Infinity)] });
    expect(corrected.now().balances.get('cash')?.cents).toBe(100);
  },
);
