import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { UnrecordedIds } from '../../../../src/txn/metadata/unrecorded-ids.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';

describe.each(['transact', 'transactAsync'] as const)('redelivered messages, in %s', (method) => {
  const tables = { orders: table(t.strict({ id: t.string, status: t.string }), { primaryKey: 'id' }) };

  async function deliverTwice(statuses: readonly string[], options: { evenEmpty?: boolean } = {}) {
    const { onError, warnings } = collectWarnings();
    const store = createStore({ tables, onError, mode: 'production' });
    for (const [i, status] of [...statuses.entries(), ...statuses.entries()])
      await store[method as 'transactAsync']((tx) => tx.orders.put({ id: 'o1', status }), { id: `m${i}`, ...options });
    return { status: store.now().orders.get('o1')?.status, warnings: await warnings() };
  }

  it('warn if a message writes that changed nothing the first time', async () => {
    const warnings = [{ reason: 'IdNotRecorded', id: 'm1', offset: 3 }];
    expect(await deliverTwice(['open', 'open', 'paid'])).toMatchObject({ status: 'open', warnings });
  });

  it('do not warn if a message changes nothing both times', async () => {
    expect(await deliverTwice(['open', 'open'])).toEqual({ status: 'open', warnings: [] });
  });

  it.each([
    [true, 'paid'],
    [false, 'open'],
  ])('do not warn with evenEmpty: %s', async (evenEmpty, status) => {
    expect(await deliverTwice(['open', 'open', 'paid'], { evenEmpty })).toEqual({ status, warnings: [] });
  });
});

describe('unrecorded ids', () => {
  function watched(pending: number) {
    const warned: unknown[] = [];
    const committer = { head: pending, reverts: 0 };
    const ids = new UnrecordedIds({ log: { head: 0 }, committer }, (_, { id }) => warned.push(id));
    return { ids, committer, warned };
  }

  it('are forgotten after 10,000 to 20,000 others', () => {
    const { ids, warned } = watched(0);
    for (let i = 0; i <= 20_000; i++) ids.add(`m${i}`);
    for (const id of ['m0', 'm10000', 'm20000', 'other']) ids.warnIfKnown(id, 1);
    expect(warned).toEqual(['m10000', 'm20000']);
  });

  it.each([
    [1, []],
    [0, ['m']],
  ])('cause a warning after a revert only if no batch was pending (pending: %i)', (pending, expected) => {
    const { ids, committer, warned } = watched(pending);
    ids.add('m');
    committer.reverts++;
    ids.warnIfKnown('m', 1);
    expect(warned).toEqual(expected);
  });
});
