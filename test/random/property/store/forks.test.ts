import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { createStore } from '../../../../src/entries/index.js';
import { bank, pay, turnover } from '../../../support/stores/forked-bank.js';

const payments = fc.array(
  fc.record({ account: fc.constantFrom('a', 'b', 'c'), cents: fc.nat(3), id: fc.nat(12).map(String) }),
  { maxLength: 8 },
);
const options = { ...bank, projections: [turnover], idWindow: 3, clock: () => 0 } as const;

it('a fork equals a store that was given the same transactions from the start', async () => {
  await fc.assert(
    fc.property(payments, payments, payments, fc.boolean(), async (shared, ofParent, ofFork, isConverted) => {
      using parent = createStore(options);
      using expected = createStore(options);
      type Either = typeof parent | Awaited<ReturnType<typeof parent.fork>>;
      const run = (store: Either, list: typeof shared): void => {
        for (const { account, cents, id } of list) store.transact(pay(account, cents), { id });
      };
      run(parent, shared);
      const at = parent.head;
      run(parent, ofParent);
      const hash = parent.stateHash();
      const fork = await (isConverted ? parent.fork({ at, ...bank, projections: [turnover] }) : parent.fork({ at }));
      run(fork, ofFork);
      run(expected, [...shared, ...ofFork]);

      const contentOf = async (store: Either) => ({
        hash: store.stateHash(),
        steps: await Array.fromAsync(store.steps(), ({ batch, view }) => [
          batch,
          [...view.accounts.scan()],
          [...view.sums.scan()],
        ]),
        stream: [
          await Array.fromAsync(store.stream('a').read()),
          await Array.fromAsync(store.stream('b').read({ reverse: true })),
        ],
      });
      expect(await contentOf(fork)).toEqual(await contentOf(expected));
      expect(await fork.history('accounts', 'a')).toEqual(expected.history('accounts', 'a'));
      expect(parent.stateHash()).toBe(hash);
      fork.check();
    }),
  );
});
