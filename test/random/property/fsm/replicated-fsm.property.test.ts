/**
 * Applies the same random log of commands to three nodes. The log has gaps in its indexes, and commands that are
 * rejected. The first node applies one entry at a time. The second applies groups, with some entries repeated. The
 * third is restored at random from a snapshot of the first, which applies another entry while the snapshot is written.
 *
 * A second log has the commands of proposers that lag and restore snapshots. Only a node with an edited handler halts.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { table } from '../../../../src/entries/index.js';
import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { createFsm, type Entry } from '../../../../src/entries/fsm.js';
import { decodeCommand, encodeCommand, markCommand, markOf } from '../../../../src/fsm/command-encoding.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { runs } from '../../../support/setup/runs.js';

const Account = t.strict({ id: t.string, cents: t.Int });
const tables = { accounts: table(Account, { primaryKey: 'id', indexes: { byCents: ['cents'] } }) };
const command = commandOn(tables);

/** @param opening the balance of a new account */
const createNode = (opening = 100) =>
  createFsm({
    tables,
    lineage: 'cluster',
    idWindow: 5,
    commands: {
      open: command(t.strict({ id: t.string }), (tx, { id }) => void tx.accounts.insert({ id, cents: opening })),
      move: command(t.strict({ from: t.string, to: t.string, cents: t.Int }), (tx, { from, to, cents }) => {
        const left = (tx.accounts.getOrThrow(from).cents - cents) as t.Int;
        tx.accounts.update(from, { cents: left });
        tx.accounts.update(to, ({ cents: had }) => ({ id: to, cents: had + cents }));
        if (left < 0) throw new Rejection('InsufficientFunds', 'the balance is too low', { left });
        return tx.nextId('moves') + Math.floor(tx.random() * 1000);
      }),
    },
  });
type Node = ReturnType<typeof createNode>;

const id = fc.constantFrom('a', 'b', 'c', 'd');
const step = fc.oneof(fc.record({ open: id }), fc.record({ from: id, to: id, cents: fc.integer({ min: 0, max: 80 }) }));
const delivery = fc.record({ step, gap: fc.nat(2), group: fc.boolean(), repeat: fc.boolean(), restore: fc.boolean() });

function encode(node: Node, input: typeof step extends fc.Arbitrary<infer A> ? A : never, at: number): Uint8Array {
  if ('open' in input) return node.encode('open', { id: input.open }, { at });
  return node.encode('move', { ...input, cents: input.cents as t.Int }, { at });
}

/** The bytes of a snapshot; `meanwhile` is called after each chunk. */
async function snapshotOf(node: Node, meanwhile: () => void): Promise<Uint8Array> {
  const snapshot = node.snapshot();
  const bytes: number[] = [];
  for await (const chunk of snapshot.persist()) {
    bytes.push(...chunk);
    meanwhile();
  }
  snapshot.release();
  return Uint8Array.from(bytes);
}

it('all nodes have the same answers, batches and state hashes, however entries reach them', async () => {
  await fc.assert(
    fc.property(fc.array(delivery, { minLength: 1, maxLength: 40 }), async (deliveries) => {
      const [one, grouped, restored] = [createNode(), createNode(), createNode()];
      const hashes = new Map<number, string>();
      const answers = new Map<number, unknown>();
      const log: Entry[] = [];
      let index = 0;
      /** Entries that the second and the third node have not applied yet. */
      let [forGrouped, forRestored]: [Entry[], Entry[]] = [[], []];
      for (const { step: input, gap, group, repeat, restore } of deliveries) {
        index += 1 + gap;
        const entry = { index, term: 1, data: encode(one, input, index) };
        log.push(entry);
        forGrouped.push(entry, ...(repeat ? [entry] : []));
        forRestored.push(entry);
        const apply = () => {
          if (one.appliedIndex >= index) return;
          answers.set(index, one.apply(entry));
          hashes.set(index, one.stateHash());
        };
        if (restore) {
          const before = one.appliedIndex;
          const bytes = await snapshotOf(one, apply);
          await restored.restore(bytes);
          expect([restored.appliedIndex, restored.stateHash()]).toEqual([before, hashes.get(before) ?? '0'.repeat(32)]);
        }
        apply();
        if (group) {
          for (const answer of grouped.applyBatch(forGrouped))
            if (answer.status !== 'repeated') expect(answer).toEqual(answers.get(answer.index));
          forGrouped = [];
          expect(grouped.stateHash()).toBe(hashes.get(index));
          for (const late of forRestored) restored.apply(late);
          forRestored = [];
          expect(restored.stateHash()).toBe(hashes.get(index));
        }
      }
      grouped.applyBatch(forGrouped);
      for (const node of [one, grouped]) {
        expect([node.store.head, node.appliedIndex]).toEqual([log.length, index]);
        for (const [i, entry] of log.entries()) {
          expect(node.indexOf(i + 1)).toBe(entry.index);
          expect(node.offsetOf(entry.index)).toBe(i + 1);
          expect(node.stateHash(entry.index)).toBe(hashes.get(entry.index));
          expect(node.store.batch(i + 1)).toEqual(one.store.batch(i + 1));
        }
      }
    }),
    { numRuns: runs(60) },
  );
});

it('a node halts exactly at the first entry whose proposer had another state', async () => {
  let halts = 0;
  await fc.assert(
    fc.property(fc.array(delivery, { minLength: 10, maxLength: 40 }), async (deliveries) => {
      const [leader, lagging, edited, unchecked] = [createNode(), createNode(), createNode(101), createNode(101)];
      const log: Entry[] = [];
      const append = (data: Uint8Array, gap = 0): Entry => {
        const entry = { index: leader.appliedIndex + 1 + gap, term: 1, data };
        log.push(entry);
        leader.apply(entry);
        // This node computes the states of the edited handler, from entries without hashes.
        unchecked.apply({ ...entry, data: markCommand(encodeCommand(decodeCommand(data)!), markOf(data)) });
        return entry;
      };
      for (const data of leader.setupEntries({ at: 0 })) append(data);
      let restoredIndex = 0;
      let expected: number | undefined;
      for (const { step: input, gap, group, repeat, restore } of deliveries) {
        if (restore && group) {
          await lagging.restore(await snapshotOf(leader, () => {}));
          restoredIndex = lagging.appliedIndex;
        } else if (group) lagging.applyBatch(log);
        const proposer = repeat ? lagging : leader;
        const stamped = proposer.appliedIndex;
        const hasHash = proposer === leader || stamped > restoredIndex;
        const { index } = append(encode(proposer, input, log.length), gap);
        if (expected !== undefined || !hasHash || leader.stateHash(stamped) === unchecked.stateHash(stamped)) continue;
        expected = index;
        halts++;
      }
      lagging.applyBatch(log);
      expect(lagging.stateHash()).toBe(leader.stateHash());
      if (expected === undefined) expect(edited.applyBatch(log)).toHaveLength(log.length);
      else expect(errorOf(() => edited.applyBatch(log))).toMatchObject({ reason: 'StateDiffers', offset: expected });
    }),
    { numRuns: runs(60) },
  );
  expect(halts).toBeGreaterThan(0);
});
