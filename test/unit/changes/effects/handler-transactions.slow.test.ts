import { spawnSync } from 'node:child_process';

import { fileLogs } from 'memoir/stores';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { effects } from '../../../../src/entries/index.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { buildProgram } from '../../../support/processes/build-program.js';
import { ada, ledger, ledgerCluster } from '../../../support/state-machines/ledger.js';
import { openTeams } from '../../../support/stores/teams.js';

describe('a transaction that fails in an async function which nobody awaits', () => {
  async function run(...args: readonly string[]) {
    const program = await buildProgram('test/support/processes/unawaited-writes.ts');
    const { status, stdout } = spawnSync(process.execPath, [program, ...args], { encoding: 'utf8' });
    return { status, ...(JSON.parse(stdout) as object) };
  }

  it.each([
    ['unhandledRejection', 'transactAsync'],
    ['unhandledRejection', 'transact'],
    ['uncaughtException', 'transactAsync'],
  ])('fails only its own delivery in a process that listens to %s, with %s', async (listener, method) => {
    const parked = [expect.stringContaining('unhandled')];
    expect(await run(listener, method)).toMatchObject({ status: 0, parked, listeners: 0 });
  });

  it('ends any other process, and leaves the delivery due', async () => {
    expect(await run('none', 'transactAsync')).toMatchObject({ status: 1, due: 2 });
  });
});

describe('a delivery is repeated after a failure that its handler has not awaited', () => {
  it('of node.run', async () => {
    const attempts: number[] = [];
    const check = commandOn(ledger.tables)(z.number(), (_, attempt) => {
      attempts.push(attempt);
      if (attempt === 1) throw new Rejection('TooEarly', 'try again');
    });
    const checks = effects({
      name: 'checks',
      events: ledger.events,
      retry: { firstMs: 0 },
      on: { Paid: (_, { attempt }): void => void test.follower().run('check' as 'total', attempt as never) },
    });
    const commands = { ...ledger.commands, check };
    const test = await ledgerCluster({ commands, effects: [checks], environment: 'test' });
    await test.leader().run('pay', ada(1));
    await test.leader().effects.idle();
    expect(new Set(attempts)).toEqual(new Set([1, 2]));
  });

  it('of stores.use', async () => {
    const test = await openTeams(fileLogs({ dir: testFolder() }), {}, ({ attempt }): void => {
      void test.add('b', attempt === 1 ? 'taken' : 'free');
    });
    await test.add('b', 'taken');
    await test.emit('a', '1');
    await test.teams.use('a', (store) => store.effects.idle());
    expect(await test.ids('b')).toEqual(['free', 'taken']);
  });
});
