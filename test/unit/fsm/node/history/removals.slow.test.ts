import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import type { ConsensusListener, ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { serve } from '../../../../../src/entries/server.js';
import { readAll } from '../../../../../src/fsm/replicated-fsm.js';
import { filesWith } from '../../../../support/folders/folder-contents.js';
import { authenticate, poster, queue } from '../../../../support/servers/served-bank.js';
import { batchCluster, tables, type BatchNode } from '../../../../support/state-machines/batch-nodes.js';

const command = commandOn(tables);
const OPEN = { allow: true } as const;
let runs = 0;

const commands = {
  add: command(t.strict({ id: t.string, name: t.string }), (tx, person) => (runs++, tx.people.put(person)), OPEN),
  remove: command(t.string, (tx, id) => void tx.people.delete(id), OPEN),
  refuse: command(
    t.string,
    (tx, id) => {
      runs++;
      throw new Rejection('Taken', 'the id is taken', { name: tx.people.get(id)!.name });
    },
    OPEN,
  ),
};

const ADA = { id: 'ada', name: 'Lovelace' };
const BOB = { id: 'bob', name: 'Babbage' };
const deleted = (outcome: string) => ({ code: 'OffsetCompacted', reason: 'ResultDeleted', data: { outcome } });

const run = (node: BatchNode, name: keyof typeof commands, input: unknown, id?: string) =>
  node.run(name as 'add', input as never, id === undefined ? {} : { id });

describe.each([true, false])('deleteHistory (folders: %s)', (hasFolders) => {
  async function started() {
    const world = batchCluster({ commands, stateHash: true, ...(!hasFolders && { log: undefined }) });
    const listeners = new Map<string, ConsensusListener>();
    const open = (id: string) => {
      const start: ConsensusPlan['start'] = (listener) => {
        listeners.set(id, listener);
        return world.cluster.member(id).start(listener);
      };
      return world.open(id, { consensus: { start } });
    };
    const nodes = [await open('a'), await open('b'), await open('c')] as const;
    /** Checks the files, the states, the retained batches, and what the consensus library would store. */
    async function expectGone(...all: readonly BatchNode[]): Promise<void> {
      const hashes = await Promise.all(all.map((node) => node.read(() => node.stateHash())));
      expect([new Set(hashes).size, filesWith(ADA.name, world.folder), world.errors]).toEqual([1, [], []]);
      for (const { store, consensus } of all) {
        // A node that has copied the history repeats the deletion first.
        const taken = await vi.waitFor(() => listeners.get(consensus.id)!.snapshot(), 10_000);
        const copy = await readAll(taken.persist());
        const places: unknown[] = [copy, await store.snapshot().toBytes()].map((one) => Buffer.from(one).toString());
        for (let offset = store.retainedFrom; offset <= store.head; offset++) places.push(await store.batch(offset));
        using oldest = await store.asOf(store.retainedFrom - 1);
        places.push([...oldest['memoir.commandIds'].scan()], [...oldest['memoir.outcomes'].scan()]);
        expect(places.map((one) => JSON.stringify(one).includes(ADA.name))).not.toContain(true);
      }
    }
    return { nodes, open, expectGone };
  }

  it('removes the results of ids, whose retries then say what has happened, and run nothing', async () => {
    const { nodes, open, expectGone } = await started();
    const [a, b, c] = nodes;
    await run(b, 'add', ADA, 'accepted');
    await expect(run(b, 'refuse', 'ada', 'rejected')).rejects.toMatchObject({ data: { name: ADA.name } });
    for (const { store } of nodes) await store.saveSnapshot();
    const { index } = await run(b, 'remove', 'ada', 'void');
    await run(b, 'add', BOB, 'later');
    for (const { store } of nodes) await store.saveSnapshot();
    await c.deleteHistory(index);
    await expectGone(...nodes);
    await c.close();
    const all = [a, b, await open('c'), await open('d')];
    await expectGone(...all);
    const before = runs;
    for (const node of all) {
      await expect(run(node, 'add', ADA, 'accepted')).rejects.toMatchObject(deleted('accepted'));
      await expect(run(node, 'refuse', 'ada', 'rejected')).rejects.toMatchObject(deleted('rejected'));
      expect(await run(node, 'remove', 'ada', 'void')).toMatchObject({ repeated: true });
      expect(await run(node, 'add', BOB, 'later')).toMatchObject({ repeated: true, value: BOB });
    }
    expect([runs, await a.read((db) => db.people.size)]).toEqual([before, 1]);
  });

  it('removes the results of served commands, with an id and in the queue of a client', async () => {
    const { nodes, expectGone } = await started();
    const handler = serve(nodes[1], { authenticate, commands });
    onTestFinished(() => handler.close());
    const post = poster(handler);
    const withId = { id: 'first', name: 'add', input: ADA };
    const queued = queue(1, [{ name: 'add', input: ADA }]);
    expect((await post(withId)).body).toMatchObject({ value: ADA });
    expect((await post(queued)).body.outcomes).toMatchObject([{ value: ADA }]);
    await run(nodes[0], 'remove', 'ada');
    await nodes[0].deleteHistory(nodes[0].store.head + 1);
    await expectGone(...nodes);
    const before = runs;
    expect((await post(withId)).body).toMatchObject(deleted('accepted'));
    expect((await post(queued)).body.outcomes).toMatchObject([deleted('accepted')]);
    expect((await post(queue(2, [{ name: 'add', input: BOB }], 1))).body.outcomes).toMatchObject([{ value: BOB }]);
    expect(runs).toBe(before + 1);
    await expectGone(...nodes);
  });
});

it('takes no snapshot for the consensus library between the entry of a deletion and its end', async () => {
  const world = batchCluster({ commands });
  const taken: Promise<unknown>[] = [];
  const start: ConsensusPlan['start'] = (listener) =>
    world.cluster.member('a').start({
      ...listener,
      async apply(entries) {
        await listener.apply(entries);
        if (!entries.some(({ data }) => Buffer.from(data).includes('"kind":"delete-history"'))) return;
        taken.push(listener.snapshot().catch((error: unknown) => error));
        await taken.at(-1);
      },
    });
  const node = await world.open('a', { consensus: { start } });
  await run(node, 'add', ADA);
  await node.deleteHistory((await run(node, 'remove', 'ada')).index);
  expect(await Promise.all(taken)).toMatchObject([{ code: 'LogRefused' }]);
});
