// Real processes serve many stores, and fail. `MEMOIR_SEED` gives another order of failures, and other requests.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { schedule } from 'memoir';
import { fileLogs, openStores, type StoreLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

import { createDatabase } from '../../support/databases/shared-postgres.js';
import { TestProcesses, type TestProcess } from '../../support/processes/test-processes.js';
import { randomSeed } from '../../support/random/random-seed.js';
import { TestRandom } from '../../support/random/test-random.js';
import { sendOnce, TenantUsers } from '../../support/stores/tenant-users.js';
import { definitions, TAKEOVER_MS } from '../../support/stores/tenant-workload.js';

const databaseUrl = await createDatabase();
let processes: TestProcesses;
let pool: pg.Pool;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/stores-process.ts');
  pool = new pg.Pool({ connectionString: databaseUrl });
});
afterAll(async () => {
  await processes.remove();
  await pool.end();
});

const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: 30_000, interval: 50 });
const urlOf = ({ lines }: TestProcess): string => lines[0]!;

const printed = (kind: string, by: readonly TestProcess[]): string[] =>
  by.flatMap(({ lines }) => lines.filter((line) => line.startsWith(kind)));

/** The store and id of each delivery. One that is repeated with the same key counts once. */
const deliveries = (by: readonly TestProcess[]): string[] =>
  Array.from(new Set(printed('delivered', by)), (line) => line.split(' ').slice(1, 3).join(' ')).sort();

/** Opens the stores in this process. Its clock stands still, so that it fires no timers. */
function openHere(logs: StoreLogs) {
  const now = Date.now();
  return openStores({ ...definitions(() => undefined), logs, wake: false, clock: () => now });
}

/** Each of these stores has one reminder, whose id is the name of the store. */
async function expectRemindedOnce(names: readonly string[], by: readonly TestProcess[], logs: StoreLogs) {
  await until(() => expect(deliveries(by)).toEqual(names.map((name) => `${name} ${name}`).sort()));
  await Promise.all(by.map((process) => process.kill()));
  await using stores = await openHere(logs);
  for (const name of names) expect(await stores.use(name, (store) => store.stream('reminders').head), name).toBe(1);
}

class Cluster {
  readonly random = new TestRandom(randomSeed);
  readonly started: TestProcess[] = [];
  /** The processes that get requests from users. */
  readonly serving = new Set<TestProcess>();
  readonly teams: TenantUsers[] = [];
  /** Stores that have a timer, and no users. */
  readonly sleepers: string[] = [];

  async addProcess(): Promise<void> {
    const process = processes.start('unused', 'write', databaseUrl);
    this.started.push(process);
    await process.opened();
    this.serving.add(process);
  }

  addTeam(name: string): void {
    const random = new TestRandom(this.random.below(2 ** 30));
    this.teams.push(new TenantUsers(name, () => urlOf(random.pick([...this.serving])), random));
  }

  newSleeper(): string {
    this.sleepers.push(`sleeper-${this.sleepers.length}`);
    return this.sleepers.at(-1)!;
  }

  /** Leaves closed stores whose timers fall due in the next seconds. */
  async addSleepers(): Promise<void> {
    await using stores = await openHere(postgresLogs({ pool }));
    const add = async (id: string, ms: number): Promise<void> => {
      using hold = await stores.hold(id, { create: true });
      await hold.store.transact((tx) => schedule(tx, 'Due', { id }, { at: tx.at + ms, stream: 'reminders' }));
    };
    await Promise.all(Array.from({ length: 6 }, () => add(this.newSleeper(), this.random.between(1500, 4000))));
  }

  /** The owner of each team's store. Waits until all have one that is serving. */
  owners(): Promise<TestProcess[]> {
    return until(async () => {
      const text = 'select name, address from memoir_stores join memoir_processes on id = owner';
      const addresses = new Map((await pool.query<[string, string]>({ text, rowMode: 'array' })).rows);
      const owners = this.teams.flatMap(({ store }) =>
        [...this.serving].filter((one) => urlOf(one) === addresses.get(store)),
      );
      expect(owners.length, 'stores with an owner').toBe(this.teams.length);
      return owners;
    });
  }

  /** Waits until each writer has got a new answer, and each live query shows that row. */
  async expectProgress(): Promise<void> {
    const before = this.teams.map(({ acknowledged }) => acknowledged.length);
    await until(() => {
      for (const [i, { store, acknowledged, shown, faults }] of this.teams.entries()) {
        expect(faults, store).toEqual([]);
        for (const ids of shown) expect(ids, store).toContain(acknowledged[before[i]!]);
      }
    });
  }
}

/** The time until the last lease expires, by the clock of the database. A pause of the machine only shortens it. */
async function longestLeaseMs(): Promise<number> {
  const text = 'select 1000 * extract(epoch from max(expires) - clock_timestamp()) as ms from memoir_processes';
  return Number((await pool.query<{ ms: string }>(text)).rows[0]!.ms);
}

/** What happens to a process that owns the stores of these teams. */
type Failure = (cluster: Cluster, victim: TestProcess, teams: readonly TenantUsers[]) => Promise<void>;

const kill: Failure = async (cluster, victim, teams) => {
  const write = () => teams.map((team) => team.addOnce());
  const running = write();
  await sleep(cluster.random.below(10));
  victim.signal('SIGKILL');
  const [leaseMs] = await Promise.all([longestLeaseMs(), ...running, ...write()]);
  expect(leaseMs, 'the time until others may take its stores').toBeLessThanOrEqual(TAKEOVER_MS);
  await cluster.addProcess();
};

const pause: Failure = async (cluster, victim, teams) => {
  victim.signal('SIGSTOP');
  await Promise.all([sleep(TAKEOVER_MS + 500), ...teams.map((team) => team.addOnce())]);
  await cluster.owners();
  // It now finds requests that others have run meanwhile, for stores that it has lost.
  victim.signal('SIGCONT');
  cluster.serving.add(victim);
};

const stop: Failure = async (cluster, victim, teams) => {
  const write = async (team: TenantUsers): Promise<void> => {
    while (!victim.lines.includes('stopped')) await team.addOnce();
    await team.addOnce();
  };
  await Promise.all([...teams.map(write), sleep(100).then(() => victim.signal('SIGTERM'))]);
  await cluster.addProcess();
};

it(`loses, repeats and mixes up nothing while processes on PostgreSQL fail (seed ${randomSeed})`, async () => {
  const cluster = new Cluster();
  const { random, teams, started } = cluster;
  await Promise.all([1, 2, 3].map(() => cluster.addProcess()));
  for (const name of ['acme', 'Acme', 'globex', 'initech', 'hooli', 'umbrella']) cluster.addTeam(name);
  await cluster.expectProgress();

  for (const failures = [kill, pause, stop, kill]; failures.length > 0;) {
    const [fail] = failures.splice(random.below(failures.length), 1);
    await cluster.addSleepers();
    const owners = await cluster.owners();
    const victim = random.pick(owners);
    // This store is open in the victim, so the catalog does not know the time of its timer.
    const id = cluster.newSleeper();
    await sendOnce(urlOf(victim), id, 'remind', { id, ms: 1000 });
    cluster.serving.delete(victim);
    const affected = teams.filter((_, i) => owners[i] === victim);
    await fail!(cluster, victim, affected);
    await cluster.expectProgress();
  }

  await Promise.all(teams.map((team) => team.stopWriting()));
  for (const { acknowledged, shown, faults } of teams) {
    await until(() => expect(shown).toEqual([acknowledged.toSorted(), acknowledged.toSorted()]));
    expect(faults).toEqual([]);
  }
  await expectRemindedOnce(cluster.sleepers, started, postgresLogs({ pool }));
  await using stores = await openHere(postgresLogs({ pool }));
  for (const { store: name, acknowledged } of teams) {
    const notes = await stores.use(name, (store) => [...store.now().notes.scan()]);
    expect(notes).toEqual(acknowledged.toSorted().map((id) => ({ id, runs: 1 })));
  }
  expect(printed('error', started).filter((line) => !line.includes('cannot be forwarded'))).toEqual([]);
});

it('goes on with timers and effects of stores in folders that were open when their process was killed', async () => {
  const first = processes.start('folders', 'hold');
  const url = await first.opened();
  await sendOnce(url, 'effect', 'remind', { id: 'effect', ms: 0 });
  await first.until(() => deliveries([first]).length > 0);
  await sendOnce(url, 'timer', 'remind', { id: 'timer', ms: 2500 });
  await first.kill();

  const second = processes.start('folders', 'write');
  await expectRemindedOnce(['effect', 'timer'], [second], fileLogs({ dir: join(processes.dir, 'folders') }));
  expect(second.lines).toContain(printed('delivered', [first])[0]);
  expect(printed('error', [first, second])).toEqual([]);
});
