import { join } from 'node:path';
import { mock } from 'node:test';

import { filter, firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { openNode } from '../../../../src/entries/fsm.js';
import { listTimers, schedule, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/storage/file/file-log.js';
import { localCluster } from '../../../../src/tools/testing/local-cluster.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const STEP_MS = 30_000;
const tables = {
  leases: table(z.object({ id: z.string(), until: z.number() }), { primaryKey: 'id', expires: 'until' }),
};
const events = { Due: z.object({}) };
const commands = {
  grant: commandOn(tables, events)(z.string(), (tx, id) => {
    tx.leases.insert({ id, until: tx.at + 2 * STEP_MS });
    schedule(tx, 'Due', {}, { at: tx.at + STEP_MS });
  }),
};

const CLOCKS = [
  {
    name: 'Vitest',
    install: () => void vi.useFakeTimers(),
    advance: (ms: number) => void vi.advanceTimersByTime(ms),
    set: (at: number) => void vi.setSystemTime(at),
    uninstall: () => void vi.useRealTimers(),
  },
  {
    name: 'node:test',
    install: () => mock.timers.enable(),
    advance: (ms: number) => mock.timers.tick(ms),
    set: (at: number) => mock.timers.setTime(at),
    uninstall: () => mock.timers.reset(),
  },
];

describe.each(CLOCKS)('localCluster under the fake timers of $name', (clock) => {
  describe.each(['in memory', 'with folders'])('%s', (kind) => {
    let root: string;
    let cluster: ReturnType<typeof localCluster>;
    let errors: unknown[];
    const open = (id: string) =>
      openNode({
        tables,
        events,
        commands,
        consensus: cluster.member(id),
        onError: (error) => void errors.push(error),
        ...(kind === 'with folders' && { log: fileLog({ dir: join(root, id) }) }),
      });

    beforeEach(() => {
      root = testFolder();
      cluster = localCluster();
      errors = [];
      clock.install();
    });

    afterEach(() => {
      clock.uninstall();
      expect(errors).toEqual([]);
    });

    it('opens, reads, runs and restarts a single node', async () => {
      for (const size of [0, 1, 2]) {
        await using node = await open('a');
        expect(await node.read((db) => db.leases.size)).toBe(size);
        await node.run('grant', `l${size}`);
      }
    });

    it('serves every node after each change of the leader', async () => {
      const nodes = await Promise.all(['a', 'b', 'c'].map(open));
      for (const [round, leader] of ['b', 'c', 'a'].entries()) {
        const running = nodes.map((node, i) => node.run('grant', `before ${round} ${i}`));
        cluster.elect(leader);
        await Promise.all([...running, ...nodes.map((node, i) => node.run('grant', `after ${round} ${i}`))]);
        for (const node of nodes) expect(await node.read((db) => db.leases.size)).toBe(6 * (round + 1));
      }
      await Promise.all(nodes.map((node) => node.close()));
    });

    it('lets nodes join later, and the leader leave and return', async () => {
      await using a = await open('a');
      await a.run('grant', 'l1');
      await using b = await open('b');
      await using c = await open('c');
      await c.run('grant', 'l2');
      await a.close();
      await b.run('grant', 'l3');
      await using restarted = await open('a');
      await restarted.run('grant', 'l4');
      expect([cluster.leader, await c.read((db) => db.leases.size)]).toEqual(['b', 4]);
    });

    it.each([1, 3])('fires timers and expires rows on %i nodes when the time advances', async (count) => {
      const nodes = await Promise.all(['a', 'b', 'c'].slice(0, count).map(open));
      const node = nodes.at(-1)!;
      const left = node.store.live((db) => listTimers(db).length + db.leases.size);
      for (const id of ['l1', 'l2', 'l3']) {
        await node.run('grant', id);
        for (const before of [2, 1]) {
          clock.advance(STEP_MS);
          expect(await firstValueFrom(left.pipe(filter((n) => n < before)))).toBe(before - 1);
        }
      }
      for (const one of nodes) await one.close();
    });

    it('runs a command after the clock is set', async () => {
      await using a = await open('a');
      await using b = await open('b');
      await b.run('grant', 'l1');
      clock.set(Date.now() + STEP_MS / 2);
      await b.run('grant', 'l2');
      expect(await a.read((db) => db.leases.get('l2')?.until)).toBe(Date.now() + 2 * STEP_MS);
    });
  });
});
