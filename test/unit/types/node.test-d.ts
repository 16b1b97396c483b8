import { describe, expectTypeOf, it } from 'vitest';
import { z } from 'zod';

import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { hashicorpRaft, type RaftConsensus } from 'memoir/raft';

const Job = z.object({ id: z.string(), urgent: z.boolean() });
const tables = { jobs: table(Job, { primaryKey: 'id' }) };
const commands = {
  add: commandOn(tables)(Job, (tx, job) => tx.jobs.insert(job)),
  count: commandOn(tables)(z.null(), (tx) => tx.jobs.size),
};
const consensus = hashicorpRaft({ id: 'a', dir: 'raft', bootstrap: true });

describe('a node', () => {
  it('types the input and the answer of each command', async () => {
    const node = await openNode({ tables, commands, consensus });
    expectTypeOf((await node.run('count', null)).value).toEqualTypeOf<number>();
    expectTypeOf((await node.run('add', { id: 'a', urgent: true })).value.urgent).toEqualTypeOf<boolean>();
    expectTypeOf(await node.read((db) => db.jobs.get('a')?.urgent)).toEqualTypeOf<boolean | undefined>();
    expectTypeOf(node.consensus).toEqualTypeOf<RaftConsensus>();
    // @ts-expect-error the input lacks a field
    await node.run('add', { id: 'a' });
  });

  it('has a store that takes transactions', async () => {
    const { store } = await openNode({ tables, commands, consensus });
    expectTypeOf((await store.transact((tx) => tx.jobs.size)).result).toEqualTypeOf<number>();
  });
});
