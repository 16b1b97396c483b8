import { expect, it } from 'vitest';

import { CRASH_NOTE, type PlanWithNote } from '../../../../../src/fsm/host/consensus.js';
import { testCluster, v1 } from '../../../../support/state-machines/nodes.js';

it('blames an entry only after two crashes while applying it, and writes no crash note after startup', async () => {
  const { cluster, open, errors } = testCluster();
  const leader = await open('n1');
  const { index } = await leader.run('count', null);
  await leader.run('time', null);
  /** Starts a member on a note, and returns the notes that a kill could leave from `count` on. */
  async function replay(id: string, found: string): Promise<string[]> {
    const lines: string[] = [];
    const note = { read: () => found, write: (line: string) => void lines.push(line), close() {}, delete() {} };
    const plan: PlanWithNote = { ...cluster.member(id), [CRASH_NOTE]: () => note };
    const node = await open(id, v1, plan);
    await node.waitForRelease();
    const { length } = lines;
    await node.run('time', null);
    expect(lines).toHaveLength(length);
    return lines.slice(lines.findIndex((line) => line.startsWith(`${index}-`)));
  }

  const [once] = await replay('n2', '');
  const [twice, between, elsewhere] = await replay('n3', once!);
  expect(between).toBe('');
  await replay('n4', elsewhere!);
  expect(errors).toEqual([]);
  await replay('n5', twice!);
  const message = expect.stringContaining('command "count"');
  expect(errors).toMatchObject([{ reason: 'EntryUnfinished', offset: index, message }]);
});
