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
}

const NEVER = 2 ** 30;

/** Three nodes that restart after each stop. A ticket's stream is the first letter of its id. */
class Scenario {
  readonly begun: { readonly id: string; readonly at: number }[] = [];
  readonly sent: string[] = [];
  readonly errors: string[] = [];
  crashes = 0;
  readonly cluster;

  constructor(
    readonly behaviors: Record<string, Behavior>,
    { seed = 1, concurrency = 10 } = {},
  ) {
    this.cluster = simulateNodes({
      seed,
      faults: { crashes: 0, partitions: 0, lost: 0 },
      open: ({ onError, ...options }, { name, stopped }) => {
        const retry = { firstMs: 600_000 };
        const effects = [mailsTo((id) => this.#handle(id, name, stopped), { concurrency, retry })];
        const report = (error: unknown) =>
          String(error).includes('has parked') ? void this.errors.push(String(error)) : onError(error);
        return openNode({ tables, events, commands, effects, ...options, onError: report });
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
    for (const end = this.cluster.now + 240_000; !isDone();) {
      expect(this.cluster.now, JSON.stringify(this.begun.slice(0, 40))).toBeLessThan(end);
      act?.();
      for (const name of this.cluster.names) await this.cluster.restart(name);
      await this.cluster.run(500);
    }
  }

  async #handle(id: string, node: string, stopped: AbortSignal): Promise<void> {
    if (stopped.aborted) return;
    this.begun.push({ id, at: this.cluster.now });
    const { ms, ending } = this.behaviors[id] ?? { ms: 50 };
    await platform.wait(ms, stopped);
    if (stopped.aborted as boolean) return;
    if (ending === 'fail') throw new Error('down');
    if (ending === undefined) return void this.sent.push(id);
    this.crashes++;
    this.cluster.crash(node);
  }
}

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

  it('is told from a handler that never ends, which delays it by five seconds', async () => {
    const scenario = new Scenario({ a1: { ms: NEVER }, p1: CRASH, q1: CRASH, r1: CRASH });
    await scenario.open('a1', 'p1', 'q1', 'r1');
    await scenario.until(() => scenario.parked.length >= 3);
    expect(scenario.parked).toEqual(['p1', 'q1', 'r1']);
    const second = (id: string) => scenario.begun.filter((one) => one.id === id)[1]!.at;
    expect(Math.abs(second('p1') - second('a1') - 5000)).toBeLessThan(500);
  });

  it('is parked if it crashes only after the others have continued', async () => {
    const scenario = new Scenario({ a1: { ms: 12_000 }, p1: { ms: 8000, ending: 'crash' } });
    await scenario.open('a1', 'p1');
    let last = 0;
    const addTraffic = () => void scenario.leader?.run('open', [`b${++last}`]).catch(() => undefined);
    await scenario.until(() => scenario.errors.length > 0 && scenario.sent.includes('a1'), addTraffic);
    expect(scenario.parked).toEqual(['p1']);
  });

  it('is found behind more failing deliveries than can run at once', async () => {
    const fail: Behavior = { ms: 20, ending: 'fail' };
    const scenario = new Scenario({ a1: fail, b1: fail, c1: fail, p1: CRASH }, { concurrency: 2 });
    await scenario.open('a1', 'b1', 'c1', 'p1');
    await scenario.until(() => scenario.errors.length > 0);
    expect([scenario.crashes, scenario.parked]).toEqual([4, ['p1']]);
  });
});

it('does not count the clean stops of leaders as crashes', { timeout: 60_000 }, async () => {
  const scenario = new Scenario({ a1: { ms: NEVER } });
  await scenario.open('a1');
  for (let stops = 0; stops < 6; stops++) {
    await scenario.until(() => scenario.attempts('a1') > stops || scenario.errors.length > 0);
    void scenario.leader!.close();
  }
  await scenario.until(() => scenario.attempts('a1') > 6 || scenario.errors.length > 0);
  expect(scenario.errors).toEqual([]);
});
