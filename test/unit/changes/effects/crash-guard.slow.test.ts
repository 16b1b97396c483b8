// Deliveries that crash the leader of a simulated cluster. The simulation's virtual time makes long handlers cheap.
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { openNode } from '../../../../src/entries/fsm.js';
import { simulateNodes } from '../../../../src/entries/testing.js';
import { platform } from '../../../../src/platform/platform.js';
import { events, mailsTo, tables } from '../../../support/effects/mail-effects.js';

const commands = {
  open: commandOn(tables, events)(t.array(t.string), (tx, ids) => {
    for (const id of ids) tx.emit('Opened', { id }, { stream: id[0]! });
  }),
};

/** What the handler does for a ticket: it takes `ms`, and then succeeds, unless `ending` says otherwise. */
interface Behavior {
  readonly ms: number;
  readonly ending?: 'crash' | 'fail';
  /** The process crashes this long after the handler has failed. */
  readonly crashAfterMs?: number;
  /** The attempt of each process that crashes instead of failing. */
  readonly crashingAttempt?: number;
}

const NEVER = 2 ** 30;

/** Three nodes that restart after each stop. A ticket's stream is the first letter of its id. */
class Scenario {
  readonly begun: { readonly id: string; readonly at: number }[] = [];
  readonly sent: string[] = [];
  readonly errors: string[] = [];
  crashes = 0;
  /** If set, a leader crashes this long after it is first seen, whatever its handlers do. */
  lifeMs: number | undefined;
  #life = { leader: undefined as unknown, since: 0 };
  readonly cluster;

  constructor(
    readonly behaviors: Record<string, Behavior>,
    { seed = 1, concurrency = 10, firstMs = 600_000 } = {},
  ) {
    this.cluster = simulateNodes({
      seed,
      faults: { crashes: 0, partitions: 0, lost: 0 },
      open: ({ onError, ...options }, { name, stopped }) => {
        const retry = { firstMs };
        const attempts = new Map<string, number>();
        const handle = (id: string) => {
          attempts.set(id, (attempts.get(id) ?? 0) + 1);
          return this.#handle(id, attempts.get(id)!, name, stopped);
        };
        const effects = [mailsTo(handle, { concurrency, retry })];
        const report = (error: unknown) => {
          if (String(error).includes('has parked')) this.errors.push(String(error));
          else onError(error);
        };
        return openNode({
          tables,
          events,
          commands,
          effects,
          environment: 'test',
          stateHash: true,
          ...options,
          onError: report,
        });
      },
    });
    onTestFinished(() => this.cluster.close());
  }

  get leader() {
    return this.cluster.node(this.cluster.leader ?? 'n1');
  }

  get parked() {
    return (this.leader?.effects.parked() ?? []).map(({ event }) => event.data['id']);
  }

  attempts(id: string): number {
    return this.begun.filter((one) => one.id === id).length;
  }

  async open(...ids: string[]): Promise<void> {
    await this.cluster.settle();
    this.leader!.run('open', ids).catch(() => undefined);
  }

  /** @param act called twice a second */
  async until(isDone: () => boolean, act?: () => void): Promise<void> {
    for (const end = this.cluster.now + 300_000; !isDone();) {
      expect(this.cluster.now, JSON.stringify(this.begun.slice(0, 40))).toBeLessThan(end);
      act?.();
      this.#endLife();
      for (const name of this.cluster.names) await this.cluster.restart(name);
      await this.cluster.run(500);
    }
  }

  #endLife(): void {
    const { leader, now } = this.cluster;
    if (leader === undefined || this.lifeMs === undefined) return;
    if (this.#life.leader !== this.leader) this.#life = { leader: this.leader, since: now };
    if (now - this.#life.since >= this.lifeMs) this.#crash(leader);
  }

  #crash(node: string): void {
    this.crashes++;
    this.cluster.crash(node);
  }

  async #handle(id: string, attempt: number, node: string, stopped: AbortSignal): Promise<void> {
    if (stopped.aborted) return;
    this.begun.push({ id, at: this.cluster.now });
    const { ms, ending, crashAfterMs, crashingAttempt } = this.behaviors[id] ?? { ms: 50 };
    await platform.wait(ms, stopped);
    if (stopped.aborted as boolean) return;
    if (ending === undefined) return void this.sent.push(id);
    if (ending === 'crash' || attempt === crashingAttempt) return this.#crash(node);
    if (crashAfterMs !== undefined)
      void platform.wait(crashAfterMs, stopped).then(() => stopped.aborted || this.#crash(node));
    throw new Error('down');
  }
}

const FAIL: Behavior = { ms: 20, ending: 'fail' };
const CRASH: Behavior = { ms: 20, ending: 'crash' };

describe('a delivery that crashes one leader after the other', { timeout: 60_000 }, () => {
  it.each([1, 2, 3])('is parked, and blocks only its stream (seed %i)', async (seed) => {
    const scenario = new Scenario({ a1: { ms: 300 }, p1: CRASH, b1: { ms: 300 } }, { seed });
    await scenario.open('a1', 'p1', 'b1', 'a2', 'p2');
    await scenario.until(() => scenario.errors.length > 0 && scenario.sent.includes('a2'));
    await scenario.cluster.settle();
    expect([scenario.crashes, scenario.parked, scenario.attempts('p2')]).toEqual([4, ['p1'], 0]);
    expect(scenario.sent.toSorted()).toEqual(['a1', 'a2', 'b1']);
    expect(scenario.errors).toEqual([expect.stringContaining('the process has crashed 3 times in a row')]);
    const { cluster } = scenario;
    expect(new Set(cluster.names.map((name) => cluster.node(name)!.stateHash())).size).toBe(1);
  });

  it('starts its count again after `retry`', async () => {
    const scenario = new Scenario({ p1: CRASH });
    await scenario.open('p1', 'p2');
    const retry = async () => {
      await scenario.cluster.settle();
      const { effects } = scenario.leader!;
      effects.retry(effects.parked()[0]!.key).catch(() => undefined);
    };
    await scenario.until(() => scenario.errors.length === 1);
    await retry();
    await scenario.until(() => scenario.errors.length === 2);
    expect(scenario.crashes).toBe(8);
    scenario.behaviors['p1'] = { ms: 20 };
    await retry();
    await scenario.until(() => scenario.sent.length === 2);
    expect(scenario.sent).toEqual(['p1', 'p2']);
  });

  it('is parked, like each other one, while a slower delivery between them succeeds', async () => {
    const scenario = new Scenario({ p1: CRASH, a1: { ms: 3000 }, q1: CRASH });
    await scenario.open('p1', 'a1', 'q1');
    await scenario.until(() => scenario.parked.length >= 2);
    expect([scenario.crashes, scenario.parked, scenario.sent]).toEqual([5, ['p1', 'q1'], ['a1']]);
  });

  it('is parked if it takes long to crash, while other deliveries continue', async () => {
    const scenario = new Scenario({ p1: { ms: 8000, ending: 'crash' } });
    await scenario.open('p1');
    let last = 0;
    const addTraffic = () => void scenario.leader?.run('open', [`b${++last}`]).catch(() => undefined);
    await scenario.until(() => scenario.errors.length > 0, addTraffic);
    expect([scenario.crashes, scenario.parked]).toEqual([4, ['p1']]);
    expect(scenario.sent.length).toBeGreaterThan(40);
  });

  it('is found behind more failing deliveries than can run at once', async () => {
    const scenario = new Scenario({ a1: FAIL, b1: FAIL, c1: FAIL, p1: CRASH }, { concurrency: 2 });
    await scenario.open('a1', 'b1', 'c1', 'p1');
    await scenario.until(() => scenario.errors.length > 0);
    expect([scenario.crashes, scenario.parked.includes('p1')]).toEqual([4, true]);
  });

  it.each([
    ['just after its handler has failed', { crashAfterMs: 180 }, 600_000],
    ['long after its handler has failed', { crashAfterMs: 50_000 }, 600_000],
    ['in a retry', { crashingAttempt: 2 }, 1000],
    ['in a late retry', { crashingAttempt: 2 }, 15_000],
  ])('is parked if it crashes %s', async (_, crash, firstMs) => {
    const scenario = new Scenario({ p1: { ...FAIL, ...crash } }, { firstMs });
    await scenario.open('p1');
    await scenario.until(() => scenario.errors.length > 0);
    expect([scenario.crashes, scenario.parked]).toEqual([4, ['p1']]);
  });
});

describe('attempts that raise a count to three', { timeout: 60_000 }, () => {
  /** Three handlers that hang. The first has begun for the fourth time. */
  async function afterThreeCrashes(): Promise<Scenario> {
    const scenario = new Scenario({ a1: { ms: 7000 }, b1: { ms: NEVER }, c1: { ms: NEVER } });
    await scenario.open('a1', 'b1', 'c1');
    scenario.lifeMs = 1000;
    await scenario.until(() => scenario.crashes === 3);
    scenario.lifeMs = undefined;
    await scenario.until(() => scenario.attempts('a1') === 4);
    return scenario;
  }

  it('begin five seconds apart, are not aborted, and delay no other delivery', async () => {
    const scenario = await afterThreeCrashes();
    scenario.leader!.run('open', ['d1']).catch(() => undefined);
    await scenario.until(() => scenario.attempts('c1') === 4);
    const begun = scenario.begun.slice(-4);
    expect([begun.map(({ id }) => id), scenario.sent]).toEqual([
      ['a1', 'd1', 'b1', 'c1'],
      ['d1', 'a1'],
    ]);
    const [a, , b, c] = begun.map(({ at }) => at) as [number, number, number, number];
    for (const gap of [b - a, c - b]) expect(Math.floor(gap / 500) * 500).toBe(5000);
  });

  it('start their counts again after a clean stop, also those that still waited', async () => {
    const scenario = await afterThreeCrashes();
    void scenario.leader!.close();
    // The timers of the closing node must begin in the virtual time.
    await scenario.cluster.run(500);
    await scenario.until(() => scenario.attempts('c1') === 4);
    const begun = scenario.begun.slice(-3);
    expect([begun.map(({ id }) => id), scenario.errors]).toEqual([['a1', 'b1', 'c1'], []]);
    expect(begun[2]!.at - begun[0]!.at).toBeLessThan(1000);
  });
});

describe('crashes with another cause', { timeout: 60_000 }, () => {
  it.each([
    ['runs', { ms: NEVER }],
    ['waits for its retry', FAIL],
  ])('park a delivery that %s, with an error that says so, until `retry`', async (_, behavior) => {
    const scenario = new Scenario({ a1: behavior });
    await scenario.open('a1', 'a2');
    scenario.lifeMs = 2000;
    await scenario.until(() => scenario.errors.length > 0);
    scenario.lifeMs = undefined;
    scenario.behaviors['a1'] = { ms: 20 };
    const { effects } = scenario.leader!;
    const { key, parked } = effects.parked()[0]!;
    for (const error of [parked!.error, scenario.errors[0]]) expect(error).toContain('may have another cause');
    effects.retry(key).catch(() => undefined);
    await scenario.until(() => scenario.sent.length === 2);
    expect([scenario.crashes, scenario.sent]).toEqual([4, ['a1', 'a2']]);
  });

  it('do not count against a delivery that has failed for over a minute', async () => {
    const scenario = new Scenario({ a1: FAIL }, { firstMs: 1000 });
    await scenario.open('a1');
    scenario.lifeMs = 70_000;
    await scenario.until(() => scenario.crashes === 4);
    scenario.behaviors['a1'] = { ms: 20 };
    await scenario.until(() => scenario.sent.length === 1 || scenario.errors.length > 0);
    expect(scenario.errors).toEqual([]);
  });
});

it('does not count the clean stops of leaders as crashes', { timeout: 60_000 }, async () => {
  const scenario = new Scenario({ a1: { ms: NEVER } });
  await scenario.open('a1');
  for (let stops = 0; stops < 6; stops++) {
    await scenario.until(() => scenario.attempts('a1') > stops || scenario.errors.length > 0);
    void scenario.leader!.close();
    // The timers of the closing node must begin in the virtual time.
    await scenario.cluster.run(500);
  }
  await scenario.until(() => scenario.attempts('a1') > 6 || scenario.errors.length > 0);
  expect(scenario.errors).toEqual([]);
});
