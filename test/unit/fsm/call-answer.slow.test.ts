import { describe, expect, it } from 'vitest';

import { createFsm } from '../../../src/entries/fsm.js';
import { sessionTables } from '../../../src/entries/server.js';
import { ENCODE_CALL, type ReplicatedFsm } from '../../../src/fsm/replicated-fsm.js';
import { hashesOf, testCluster, v1 } from '../../support/state-machines/nodes.js';

const program = { ...v1, tables: { ...v1.tables, ...sessionTables() } };
const job = { id: 'a', name: 'web' };
const failureOf = (call: Promise<unknown>) => call.catch((error: unknown) => error);

describe('a repeated command', () => {
  it('says so on the leader and on a follower, with the first value or rejection', async () => {
    const nodes = await testCluster().openThree(program);
    const first = await nodes[2].run('add', job, { id: 'add' });
    expect(Object.keys(first).toSorted()).toEqual(['index', 'offset', 'value']);
    expect(await failureOf(nodes[2].run('remove', 'b', { id: 'remove' }))).not.toHaveProperty('repeated');
    for (const node of nodes) {
      const again = await node.run('add', job, { id: 'add' });
      expect(again).toEqual({ ...first, value: 'a', repeated: true });
      const rejection = await failureOf(node.run('remove', 'b', { id: 'remove' }));
      expect(rejection).toMatchObject({ name: 'Rejection', code: 'Missing', data: { id: 'b' }, repeated: true });
    }
    expect((await hashesOf(...nodes)).size).toBe(1);
  });

  it('says so in the answer of a machine', () => {
    using fsm = createFsm(program as never) as unknown as ReplicatedFsm;
    const apply = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    const call = { user: { id: 'ada' }, retentionMs: 60_000 };
    const accepted = fsm[ENCODE_CALL]('add', job, { ...call, id: 'add', digest: 1 });
    const rejected = fsm[ENCODE_CALL]('remove', 'b', { ...call, client: 'tab', sequence: 1, confirmed: 0 });
    for (const data of [accepted, rejected]) expect(apply(data)).not.toHaveProperty('repeated');
    expect(apply(accepted)).toMatchObject({ status: 'accepted', value: 'a', repeated: true });
    expect(apply(rejected)).toMatchObject({ status: 'rejected', code: 'Missing', repeated: true });
  });
});

describe('a command is not marked as repeated', () => {
  it('if its id was used for another input', async () => {
    const node = await testCluster().open('n1', program);
    await node.run('add', job, { id: 'one' });
    const rejection = await failureOf(node.run('remove', 'a', { id: 'one' }));
    expect(rejection).toMatchObject({ code: 'Conflict' });
    expect(rejection).not.toHaveProperty('repeated');
  });

  it.each(['after appending', 'in the next term', 'of two copies'])('if an answer is lost %s', async (when) => {
    const { cluster, openThree } = testCluster();
    const [{ consensus }, follower] = await openThree(program);
    await follower.run('count', null);
    const propose = consensus.propose.bind(consensus);
    consensus.propose = async (data) => {
      if (!new TextDecoder().decode(data).includes('lost answer')) return propose(data);
      if (when === 'of two copies') cluster.append(data);
      if (when !== 'in the next term') await propose(data);
      cluster.elect('n3');
      if (when === 'in the next term') cluster.append(data);
      throw new Error('leadership lost');
    };
    const answer = await follower.run('add', job, { id: 'lost answer' });
    await expect.poll(() => cluster.leader).toBe('n3');
    expect(answer).not.toHaveProperty('repeated');
    expect((await follower.store.batch(answer.offset)).changes).toContainEqual(
      expect.objectContaining({ table: 'jobs' }),
    );
  });
});
