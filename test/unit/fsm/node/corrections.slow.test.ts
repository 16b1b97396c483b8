import { describe, expect, it } from 'vitest';

import type { Consensus } from '../../../../src/entries/fsm.js';
import { effects, schedule } from '../../../../src/entries/index.js';
import { rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { ada, ledger, ledgerCluster, totals } from '../../../support/state-machines/ledger.js';

/** Replaces a method of a node's consensus library. */
function intercept<K extends 'propose' | 'requestLeader'>(
  consensus: Consensus,
  method: K,
  wrap: (original: Consensus[K]) => Consensus[K],
) {
  consensus[method] = wrap(consensus[method].bind(consensus) as Consensus[K]);
}

const hasBatches = (entry: Uint8Array) => Buffer.from(entry).includes('"group"');

describe('undo and merge in a cluster', () => {
  it('succeed while other nodes write, and lose none of their commands', async () => {
    const { leader, follower, states, errors } = await ledgerCluster();
    const paying = (async () => {
      for (let i = 0; i < 60; i++) await follower().run('pay', ada(1));
    })();
    for (let cents = 1; cents <= 10; cents++) {
      const { offset } = await follower().run('set', ada(cents));
      const undone = await leader().undo(offset, { meta: { actor: 'root' } });
      expect(undone).toMatchObject({ meta: { undoes: offset, actor: 'root' }, changes: [{ before: ada(cents) }] });
    }
    await paying;
    expect(await follower().read((db) => [db.accounts.size, db.totals.get('ada')])).toEqual([0, ada(60)]);
    expect([await states(), errors]).toEqual([1, []]);
  });

  it('run folds, effects, timers, expiry and streams for what `compensate` writes', async () => {
    const emailed: number[] = [];
    const email = effects({
      name: 'email',
      events: ledger.events,
      on: { Paid: ({ data }) => void emailed.push(data.cents) },
    });
    const { leader, follower, restart, states, errors } = await ledgerCluster({
      environment: 'test',
      effects: [email],
    });
    const { offset } = await leader().run('pay', ada(100));
    const { result } = await leader().undo(offset, {
      compensate(tx) {
        tx.emit('Paid', ada(-100), { stream: 'account-ada' });
        tx.stream('account-ada').truncate(2);
        schedule(tx, 'Paid', ada(7), { at: tx.at + 1 });
        tx.holds.put({ id: 'brief', until: tx.at + 1 });
        expect(() => tx.holds.insert({ id: 'brief', until: tx.at + 1 })).toThrow('brief');
        return tx.nextId('refund');
      },
    });
    expect(result).toBe(1);
    await expect.poll(() => emailed.toSorted((a, b) => a - b)).toEqual([-100, 7, 100]);
    await expect.poll(() => follower().read((db) => [db.holds.size, db.totals.get('ada')])).toEqual([0, ada(7)]);
    const joined = await restart('n4');
    await joined.read(() => undefined);
    expect(await Array.fromAsync(joined.store.stream('account-ada').read())).toMatchObject([
      { position: 2, data: ada(-100) },
    ]);
    await expect.poll(states).toBe(1);
    expect(errors).toEqual([]);
  });

  it('propose nothing if a row conflicts, a fold fails, a limit is exceeded or `expect` fails', async () => {
    const projections = [totals(1, (cents) => expect(cents).not.toBe(13))];
    const { leader } = await ledgerCluster({ projections, limits: { rows: 1 } });
    const first = await leader().run('set', ada(1));
    const { offset } = await leader().run('set', ada(2));
    const refusals = await Promise.all(
      [
        leader().undo(first.offset),
        leader().undo(offset, { compensate: (tx) => tx.emit('Paid', ada(13)) }),
        leader().undo(offset, { compensate: (tx) => tx.accounts.put({ id: 'bob', cents: 1 }) }),
        leader().undo(offset, { expect: first.offset }),
      ].map(async (call) => (await rejectionOf(call)).code),
    );
    expect(refusals).toEqual(['Conflict', 'ProjectionFailed', 'BatchTooLarge', 'Conflict']);
    expect((await leader().run('set', ada(3))).offset).toBe(offset + 1);
  });

  it('name the leader on another node, which can still show a preview', async () => {
    const { leader, follower } = await ledgerCluster();
    const { offset } = await leader().run('set', ada(1));
    await expect(follower().undo(offset)).rejects.toThrow('only the leader can do this, which is n1');
    expect(await follower().undo(offset, { dryRun: true })).toMatchObject({
      changes: [{ kind: 'delete' }],
      violations: [],
    });
  });

  it('say that nothing was changed if the leader changes before the entry is in the log', async () => {
    const { leader } = await ledgerCluster();
    const node = leader();
    const { offset } = await node.run('set', ada(1));
    intercept(node.consensus, 'propose', (propose) => async (entry, isOrdered) => {
      if (hasBatches(entry)) await node.consensus.transferLeadership();
      return propose(entry, isOrdered);
    });
    await expect(node.undo(offset)).rejects.toMatchObject({ code: 'LogRefused' });
    expect((await leader().undo(offset)).changes).toHaveLength(1);
  });

  it('merge a fork once, also after an unknown outcome', async () => {
    const { leader, states } = await ledgerCluster();
    using fork = await leader().store.fork();
    fork.transact((tx) => tx.emit('Paid', ada(5)));
    const giveUp = new AbortController();
    intercept(leader().consensus, 'propose', (propose) => (entry, isOrdered) => {
      if (hasBatches(entry)) giveUp.abort();
      return propose(entry, isOrdered);
    });
    const first = await rejectionOf(leader().merge(fork, { events: true, signal: giveUp.signal }));
    const second = await rejectionOf(leader().merge(fork, { events: true }));
    expect([first.code, first.isRetryable, second.code]).toEqual(['OutcomeUnknown', false, 'AlreadyMerged']);
    expect([leader().store.now().totals.get('ada'), await states()]).toEqual([ada(5), 1]);
  });

  it('apply a large batch, and a small one after it', async () => {
    const { leader, follower, states } = await ledgerCluster();
    const { offset } = await leader().run('set', ada(1));
    using fork = await leader().store.fork();
    fork.transact((tx) => {
      for (let cents = 0; cents < 3000; cents++) tx.accounts.put({ id: String(cents).padEnd(100), cents });
    });
    await leader().merge(fork);
    await leader().undo(offset);
    expect([await follower().read((db) => db.accounts.size), await states()]).toEqual([3000, 1]);
  });
});
