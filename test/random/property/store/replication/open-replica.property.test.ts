/**
 * A replica follows the store of a state machine, which applies random commands: accepted, rejected and unreadable
 * ones, with sequences, random numbers, events and a projection. At random, the machine is replaced by a new one that
 * was restored from its snapshot, or machine and replica are restored to an older snapshot.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { openReplica, projection, table } from '../../../../../src/entries/index.js';
import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { runs } from '../../../../support/setup/runs.js';

const Account = t.strict({ id: t.string, cents: t.number });
const tables = { accounts: table(Account, { primaryKey: 'id', indexes: { byCents: ['cents'] } }) };
const events = { Opened: t.strict({ id: t.string }) };
const derived = { doubled: table(Account, { primaryKey: 'id' }) };
const projections = [
  projection({
    name: 'doubled',
    version: 1,
    from: 'rows' as const,
    sources: tables,
    tables: derived,
    on: {
      changes: {
        accounts: (tx, { key, after }) =>
          after === undefined ? tx.doubled.delete(key) : tx.doubled.put({ id: key, cents: after.cents * 2 }),
      },
    },
  }),
] as const;
const command = commandOn({ ...tables, ...derived }, events);
const shared = { tables, events, projections, lineage: 'cluster' };

const createNode = () =>
  createFsm({
    ...shared,
    onInvalid: 'skip',
    commands: {
      open: command(t.strict({ id: t.string }), (tx, { id }) => {
        tx.accounts.insert({ id, cents: tx.nextId('opened') + tx.random() });
        tx.emit('Opened', { id }, { stream: `account ${id}` });
      }),
      double: command(t.strict({ id: t.string }), (tx, { id }) => {
        const cents = tx.doubled.getOrThrow(id).cents;
        if (cents > 50) throw new Rejection('LimitExceeded', 'the balance is too high', { cents });
        return tx.accounts.update(id, { cents }).cents;
      }),
      close: command(t.strict({ id: t.string }), (tx, { id }) => tx.accounts.delete(id)),
    },
  });
type Node = ReturnType<typeof createNode>;

async function bytesOf(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const bytes: number[] = [];
  for await (const chunk of chunks) bytes.push(...chunk);
  return Uint8Array.from(bytes);
}

const step = fc.record({
  command: fc.constantFrom('open' as const, 'double' as const, 'close' as const, 'unreadable' as const),
  id: fc.constantFrom('a', 'b', 'c'),
  gap: fc.nat(2),
  after: fc.option(fc.constantFrom('replace node' as const, 'save snapshot' as const, 'restore snapshot' as const), {
    freq: 5,
  }),
});

it('a replica that follows a state machine has the same batches and state hashes', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 30 }), async (steps) => {
      let fsm = createNode();
      let saved = await bytesOf(fsm.snapshot().persist());
      using replica = openReplica({ ...shared, idWindow: 1, stateHash: true });
      const follow = (node: Node): { readonly stop: () => Promise<unknown> } => {
        const signal = new AbortController();
        const ended = replica.follow(node.store, { signal: signal.signal }).catch((error: unknown) => error);
        return {
          stop: async () => {
            signal.abort();
            return ended;
          },
        };
      };
      let following = follow(fsm);
      const expectEqualStates = async (): Promise<void> => {
        const { head } = fsm.store;
        await replica.store.waitFor(head);
        expect(replica.store.head).toBe(head);
        const floor = Math.max(fsm.store.retainedFrom, replica.store.retainedFrom);
        for (let offset = floor - 1; offset <= head; offset++)
          expect([offset, replica.store.stateHash(offset)]).toEqual([offset, fsm.store.stateHash(offset)]);
        for (let offset = floor; offset <= head; offset++)
          expect(replica.store.batch(offset)).toEqual(fsm.store.batch(offset));
        expect(replica.store.lastBatch()?.meta['index'] ?? 0).toBe(fsm.appliedIndex);
      };
      for (const { command: name, id, gap, after } of steps) {
        const index = fsm.appliedIndex + 1 + gap;
        const data = name === 'unreadable' ? new Uint8Array(3) : fsm.encode(name, { id }, { at: index });
        fsm.apply({ index, term: 1, data });
        if (after === 'save snapshot') saved = await bytesOf(fsm.snapshot().persist());
        if (after === 'replace node') {
          // The new node has the same lineage, so the replica continues with it.
          const bytes = await bytesOf(fsm.snapshot().persist());
          await expectEqualStates();
          await following.stop();
          fsm.close();
          fsm = createNode();
          await fsm.restore(bytes);
          following = follow(fsm);
        }
        if (after === 'restore snapshot') {
          await expectEqualStates();
          await following.stop();
          await fsm.restore(saved);
          await replica.restore(saved);
          following = follow(fsm);
        }
      }
      await expectEqualStates();
      await following.stop();
      const bytes = await bytesOf(replica.store.snapshot().chunks());
      expect(bytes).toEqual(await bytesOf(fsm.snapshot().persist()));
      using restored = createNode();
      await restored.restore(bytes);
      expect([restored.appliedIndex, restored.stateHash()]).toEqual([fsm.appliedIndex, replica.store.stateHash()]);
      fsm.close();
    }),
    { numRuns: runs(40) },
  );
});
