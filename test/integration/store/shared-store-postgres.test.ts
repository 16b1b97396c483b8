/**
 * Three processes that share a log in PostgreSQL, while they and the server are killed and paused, and a synchronous
 * standby is promoted. MEMOIR_SECONDS=3600 npm run test:long -- cluster repeats the faults for an hour.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { buildProgram } from '../../support/processes/build-program.js';
import { PgBouncer, PostgresServer } from '../../support/databases/postgres-server.js';
import { ProcessGroup } from '../../support/sharing/process-group.js';
import { TestRandom } from '../../support/random/test-random.js';

const seconds = Number(process.env['MEMOIR_SECONDS'] ?? 0);
const seed = Number(process.env['MEMOIR_SEED'] ?? 1);

/** How long a server is paused, in ms. */
const PAUSE_MS = 1000;

let script: string;
let primary: PostgresServer;
beforeAll(async () => {
  primary = await PostgresServer.start();
  script = await buildProgram('test/support/sharing/counting-process.ts');
});
afterAll(() => primary.stop());

/** Loses nothing: the standby has every commit that was acknowledged, or visible to any process. */
async function failOver(): Promise<void> {
  const standby = await primary.startStandby();
  await primary.waitForStandby();
  await sleep(300);
  const old = primary;
  primary = standby;
  await standby.takeOverFrom(old);
}

it.each([
  ['one', 'directly'],
  ['many', 'behind PgBouncer'],
] as const)(
  'loses, moves and repeats nothing while processes and servers fail, with writers: %s, %s',
  { timeout: 240_000 + 2000 * seconds },
  async (writers, way) => {
    const bouncer = way === 'directly' ? undefined : await PgBouncer.start(primary);
    onTestFinished(() => bouncer?.stop());
    const urls = [(bouncer ?? primary).url];
    const group = new ProcessGroup(script, { engine: 'postgres', urls, log: writers, writers, clients: 4, pauseMs: 5 });
    onTestFinished(() => group.stop());
    for (let i = 0; i < 3; i++) group.start();
    const goesOn = async (): Promise<void> => {
      const before = group.additions.size;
      await expect.poll(() => group.additions.size, { timeout: 40_000 }).toBeGreaterThan(before + 30);
    };
    const chance = new TestRandom(seed);
    const victim = (): number => (writers === 'one' ? Math.max(0, group.writer) : chance.below(3));
    const faults = [
      async () => {
        const at = victim();
        await group.kill(at);
        group.start(at);
      },
      async () => {
        const at = victim();
        group.pause(at);
        await goesOn();
        group.continue(at);
      },
      async () => {
        primary.signal('SIGSTOP');
        await sleep(PAUSE_MS);
        primary.signal('SIGCONT');
      },
      () => primary.restart(),
      failOver,
    ];
    await goesOn();
    const end = Date.now() + seconds * 1000;
    for (let i = 0; i < faults.length || Date.now() < end; i++) {
      await (faults[i] ?? chance.pick(faults))();
      await goesOn();
    }
    await group.check();
  },
);
