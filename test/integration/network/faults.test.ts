import { setTimeout as sleep } from 'node:timers/promises';

import { chromium, type Browser } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { listen } from '../../support/network/listen.js';
import {
  converged,
  journalAt,
  nodeAgent,
  note,
  PATIENCE,
  setUp,
  type Agent,
} from '../../support/network/board-checks.js';
import type { Call, Report } from '../../support/network/board-client.js';
import { TEAMS, TICKETS, USERS } from '../../support/network/board.js';
import { FaultyProxy, type Fault } from '../../support/network/faulty-proxy.js';
import { buildSite, logIn } from '../../support/network/tabs.js';
import { randomSeed } from '../../support/random/random-seed.js';
import { TestProcesses } from '../../support/processes/test-processes.js';
import { TestRandom } from '../../support/random/test-random.js';

const ROUNDS = 12;
vi.setConfig({ testTimeout: 400_000, hookTimeout: 180_000 });

let browser: Browser;
let processes: TestProcesses;
let site: Awaited<ReturnType<typeof buildSite>>;

beforeAll(async () => {
  processes = await TestProcesses.open('test/support/network/board-server.ts');
  site = await buildSite();
  browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
});

afterAll(() => Promise.all([browser.close(), processes.remove()]));

/** A server process on a new log, behind a proxy. */
async function startNetwork(log: string) {
  const proxy = new FaultyProxy(randomSeed);
  let server = processes.start(log, 'write');
  onTestFinished(() => server.kill());
  await setUp((proxy.target = await server.opened()));
  return {
    proxy,
    url: await listen(site(proxy.listener)),
    reports: [] as Report[],
    kill(): Promise<void> {
      proxy.target = undefined;
      proxy.cut();
      return server.kill();
    },
    async restart(): Promise<void> {
      server = processes.start(log, 'write');
      proxy.target = await server.opened();
    },
  };
}

type Network = Awaited<ReturnType<typeof startNetwork>>;

/** The commands of a test, with the client that has made each. */
class Workload {
  readonly made: { readonly agent: Agent; readonly call: Call; readonly label: string }[] = [];
  readonly #random = new TestRandom(randomSeed);

  async runOn(agents: readonly Agent[]): Promise<void> {
    for (const agent of [...agents, ...agents, ...agents]) {
      const label = `c${this.made.length}`;
      const call = this.#draw(label);
      this.made.push({ agent, call, label });
      await agent.run(call);
      await sleep(this.#random.below(5));
    }
  }

  #draw(label: string): Call {
    const random = this.#random;
    const [id, teamId, user] = [random.below(TICKETS), random.pick(TEAMS), random.pick(USERS)];
    return random.pick<Call>([
      { name: 'vote', input: { label, id } },
      { name: 'vote', input: { label, id } },
      { name: 'toggle', input: { label, id } },
      { name: 'move', input: { label, id, teamId } },
      { name: 'comment', input: { label, id, text: 'ça va 🔥' } },
      { name: 'joinOrLeave', input: { label, teamId, user } },
    ]);
  }
}

/** The faults of one round. Requests in between succeed, which keeps the waits of the clients short. */
function planFaults({ plan }: FaultyProxy, round: number): void {
  const inTurn = (faults: Fault[]) => faults[round % faults.length]!;
  plan.commands.push(inTurn(['loseAnswer', 'cutAnswer', 'loseRequest', 'loseAnswer']), 'repeat', 'delay', 'repeatOld');
  plan.sync.push(inTurn(['cutAnswer', 'loseAnswer', 'cutAnswer', 'loseRequest']), 'delay', 'repeat');
}

/** Kills the server when it has run a command whose client does not know that yet, and others are on their way. */
async function killWhileBusy(network: Network, work: () => Promise<void>): Promise<void> {
  let killed: Promise<void> | undefined;
  network.proxy.onAnswer = () => void (killed ??= network.kill());
  await work();
  await vi.waitUntil(() => killed !== undefined, PATIENCE);
  network.proxy.onAnswer = undefined;
  await killed;
  await network.restart();
}

async function checkJournals({ proxy, reports }: Network, { made }: Workload): Promise<void> {
  const outcomes = new Map(reports.flatMap((report) => (report.type === 'fault' ? [] : [[report.label, report]])));
  for (const user of USERS) {
    const journal = await journalAt(proxy.target!, user);
    const own = made.filter(({ agent }) => agent.user === user);
    expect(journal, 'no command runs twice').toEqual([...new Set(journal)]);
    for (const { label } of own) {
      const outcome = outcomes.get(label);
      if (outcome?.type === 'accepted') expect(journal[outcome.place], 'a confirmed command stays').toBe(label);
      if (outcome?.type === 'refused') expect([outcome.code, journal.includes(label)]).toEqual(['Closed', false]);
    }
    for (const agent of new Set(own.map((one) => one.agent))) {
      const labels = own.filter((one) => one.agent === agent).map(({ label }) => label);
      const asRun = journal.filter((label) => labels.includes(label));
      expect(asRun, 'the commands of a client run in order').toEqual(labels.filter((one) => journal.includes(one)));
    }
  }
}

/** Waits for the outcomes of the living clients, and for the commands that killed tabs had tried to send. */
async function settled({ proxy, reports }: Network, { made }: Workload, living: readonly Agent[]): Promise<void> {
  const due = made.filter(({ call, label }) => call.name !== 'vote' && proxy.hasSeen(label));
  await vi.waitFor(async () => {
    const answered = new Set(reports.map((report) => report.type !== 'fault' && report.label));
    expect(made.filter(({ agent, label }) => living.includes(agent) && !answered.has(label))).toEqual([]);
    const journals = (await Promise.all(USERS.map((user) => journalAt(proxy.target!, user)))).flat();
    expect(due.map(({ label }) => label).filter((label) => !journals.includes(label))).toEqual([]);
  }, PATIENCE);
}

const faultsIn = (reports: readonly Report[]) => reports.filter(({ type }) => type === 'fault');

it(`converges and runs each command once while the network, server and tabs fail (seed ${randomSeed})`, async () => {
  const network = await startNetwork('faults');
  const { proxy, url, reports } = network;
  const [asAda, asBob] = [await logIn(browser, url, 'ada', reports), await logIn(browser, url, 'bob', reports)];
  // Two tabs share the storage of a user, who also has a client in Node.
  const openers = [asAda, asBob, asAda];
  const tabs = [await asAda(), await asBob(), await asAda()];
  const inNode = [nodeAgent(`${url}/api`, 'ada', reports), nodeAgent(`${url}/api`, 'cy', reports)];
  const workload = new Workload();
  const work = () => workload.runOn([...tabs, ...inNode]);

  for (let round = 0; round < ROUNDS; round++) {
    planFaults(proxy, round);
    if (round % 2 === 1) proxy.cut();
    await (round % 6 === 3 ? killWhileBusy(network, work) : work());
    if (round % 3 === 2) {
      const i = Math.floor(round / 3) % tabs.length;
      await tabs[i]!.kill();
      tabs[i] = await openers[i]!();
    }
    // Faults happen only to requests that are made, so the test must not run ahead of the clients.
    for (let more = 0; more < 50 && proxy.plan.commands.length > 0; more++) {
      await vi.waitUntil(() => inNode.some((agent) => agent.look().waiting === 0), PATIENCE);
      await workload.runOn(inNode);
    }
    expect(proxy.plan.commands).toEqual([]);
    expect(faultsIn(reports)).toEqual([]);
  }

  proxy.plan.sync.length = 0;
  const living = [...tabs, ...inNode];
  await settled(network, workload, living);
  for (const agent of living) await converged(agent, proxy.target!);
  // What counts is what the files hold.
  await network.kill();
  await network.restart();
  await checkJournals(network, workload);
  for (const agent of living) await converged(agent, proxy.target!);
  expect(faultsIn(reports)).toEqual([]);
  expect(new Set(reports.map(({ type }) => type))).toEqual(new Set(['accepted', 'refused']));
  expect(proxy.streams).toContain('delta');
});

it('shows the rows and commands of killed tabs without a server, and then sends those in order and once', async () => {
  const network = await startNetwork('offline');
  const { proxy, url, reports } = network;
  const openTab = await logIn(browser, url, 'bob', reports);
  let tab = await openTab();
  await converged(tab, proxy.target!);
  await tab.run(note('confirmed'));
  await vi.waitUntil(() => reports.length > 0, PATIENCE);
  await expect.poll(() => tab.stored(), PATIENCE).toBe('[]');
  const labels = ['confirmed'];
  await network.kill();
  await tab.kill();
  tab = await openTab();

  for (const label of ['first', 'second']) {
    await tab.run(note(label));
    labels.push(label);
    await expect.poll(() => tab.stored(), PATIENCE).toContain(`"${label}"`);
    // From now on, a tab cannot tell whether the server has run it.
    await vi.waitUntil(() => proxy.hasSeen('first'), PATIENCE);
    await tab.kill();
    tab = await openTab();
    await expect.poll(() => tab.look(), PATIENCE).toMatchObject({ journal: labels, waiting: labels.length - 1 });
  }

  proxy.plan.commands.push('loseAnswer', 'repeat', 'loseAnswer');
  await network.restart();
  await converged(tab, proxy.target!);
  expect(await journalAt(proxy.target!, 'bob')).toEqual(labels);
  expect([proxy.streams.at(-1), faultsIn(reports)]).toEqual(['delta', []]);
});
