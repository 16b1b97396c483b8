import { describe, expectTypeOf, it } from 'vitest';
import { z } from 'zod';

import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { hashicorpRaft, type RaftConsensus } from 'memoir/raft';

const Job = z.object({ id: z.string() });
const Job2 = Job.extend({ urgent: z.boolean() });
const tables1 = { jobs: table(Job, { primaryKey: 'id' }) };
const tables2 = { jobs: table(Job2, { primaryKey: 'id' }) };
const v1 = { tables: tables1, commands: { add: commandOn(tables1)(Job, (tx, job) => tx.jobs.insert(job).id) } };
const commands = {
  add: commandOn(tables2)(Job2, (tx, job) => tx.jobs.insert(job)),
  count: commandOn(tables2)(z.null(), (tx) => tx.jobs.size),
};
const consensus = hashicorpRaft({ id: 'a', dir: 'raft', bootstrap: true });

describe('a node', () => {
  it('types the input and the answer of each command, for both releases', async () => {
    const node = await openNode({ release: 2, tables: tables2, commands, previous: v1, consensus });
    expectTypeOf((await node.run('count', null)).value).toEqualTypeOf<number>();
    expectTypeOf((await node.run('add', { id: 'a', urgent: true })).value.urgent).toEqualTypeOf<boolean>();
    expectTypeOf((await node.previous!.run('add', { id: 'a' })).value).toEqualTypeOf<string>();
    expectTypeOf(await node.read((db) => db.jobs.get('a')?.urgent)).toEqualTypeOf<boolean | undefined>();
    expectTypeOf(node.consensus).toEqualTypeOf<RaftConsensus>();
    // @ts-expect-error the input of the previous release
    await node.run('add', { id: 'a' });
    // @ts-expect-error the previous release has no such command
    await node.previous!.run('count', null);
    // @ts-expect-error nor such a field
    await node.previous!.read((db) => db.jobs.get('a')?.urgent);
  });

  it('has no previous release unless one is given', async () => {
    expectTypeOf((await openNode({ ...v1, consensus })).previous).toEqualTypeOf<undefined>();
  });
});
