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
      const run = (store: typeof parent, list: typeof shared): void => {
        for (const { account, cents, id } of list) store.transact(pay(account, cents), { id });
      };
      run(parent, shared);
      const at = parent.head;
      run(parent, ofParent);
      const hash = parent.stateHash();
      const fork = await (isConverted ? parent.fork({ at, ...bank, projections: [turnover] }) : parent.fork({ at }));
      run(fork, ofFork);
      run(expected, [...shared, ...ofFork]);

      const contentOf = (store: typeof parent) => ({
        hash: store.stateHash(),
        steps: Array.from(store.steps(), ({ batch, view }) => [
          batch,
          [...view.accounts.scan()],
          [...view.sums.scan()],
        ]),
        history: store.history('accounts', 'a'),
        stream: [...store.stream('a').read(), ...store.stream('b').read({ reverse: true })],
      });
      expect(contentOf(fork)).toEqual(contentOf(expected));
      expect(parent.stateHash()).toBe(hash);
      fork.check();
    }),
  );
});
