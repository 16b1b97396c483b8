import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { effects, MemoirError, schedule, table } from '../../../../src/entries/index.js';
import { buildFsm } from '../../../../src/fsm/create-fsm.js';
import type { AnyFsmOptions } from '../../../../src/fsm/fsm-options.js';
import type { ReplicatedFsm } from '../../../../src/fsm/replicated-fsm.js';
import { lineageOfCopy } from '../../../../src/log/lineage.js';
import { platform } from '../../../../src/platform/platform.js';
import { createStore } from '../../../../src/store/facade.js';
import { eventually } from '../../../support/async/eventually.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Said: t.strict({ text: t.string }) };
const command = commandOn(tables, events);
const commands = {
  say: command(t.string, (tx, text) => void tx.emit('Said', { text }, { stream: 'talk' })),
  sayLater: command(t.string, (tx, text) => schedule(tx, 'Said', { text }, { at: tx.at })),
  note: command(t.string, (tx, id) => void tx.notes.put({ id })),
};

type Handler = (text: string, key: string) => unknown;

/** Machines on one log. Each applies an entry as soon as it is appended. */
class Cluster {
  readonly machines: ReplicatedFsm[] = [];
  readonly errors: MemoirError[] = [];
  readonly log: Uint8Array[] = [];
  /** Gets what machines propose for their outbox. */
  propose = async (data: Uint8Array): Promise<void> => this.append(await Promise.resolve(data));

  join(handler: Handler | undefined, more: object = {}, isActive = true) {
    const on = { Said: ({ data }: { data: { text: string } }, { key }: { key: string }) => handler!(data.text, key) };
    const mails = effects({ name: 'mails', events, on, retry: { times: 0 } });
    const onError = (error: MemoirError) => void this.errors.push(error);
    const options = { tables, events, commands, effects: handler ? [mails] : [], lineage: 'a', onError, ...more };
    const fsm: ReplicatedFsm = buildFsm(options as unknown as AnyFsmOptions, {
      isActive,
      propose: async (name, input) => this.propose(fsm.encode(name, input)),
      wait: (ms, signal) => platform.wait(ms, signal),
    });
    onTestFinished(() => fsm.close());
    this.machines.push(fsm);
    return { fsm, effects: fsm.setup.effects! };
  }

  run(name: string, input: string): void {
    this.append(this.machines[0]!.encode(name, input));
  }

  append(data: Uint8Array): void {
    const entry = { index: this.log.push(data), term: 1, data };
    for (const fsm of this.machines) expect(fsm.apply(entry).status).toBe('accepted');
    expect(new Set(this.machines.map((fsm) => fsm.stateHash())).size).toBe(1);
  }
}

function fail(): never {
  throw new Error('down'.repeat(200));
}

const ignore = (): void => undefined;

describe('deliveries', () => {
  it.each([undefined, avro])('are made by the leader, for commands and timers, in order (%#)', async (codec) => {
    const cluster = new Cluster();
    const sent: string[] = [];
    const leader = cluster.join(
      (text) => {
        sent.push(text);
        cluster.run('note', text);
      },
      { codec },
    );
    const follower = cluster.join(fail, { codec });
    for (const text of ['a', 'b']) cluster.run('say', text);
    cluster.run('sayLater', 'c');
    cluster.append(leader.fsm.timerEntries()[0]!);
    await platform.pause();
    expect([sent, follower.effects.control.due().length]).toEqual([[], 3]);
    leader.effects.setActive(true);
    await follower.effects.control.idle();
    expect([sent, cluster.errors]).toEqual([['a', 'c', 'b'], []]);
  });

  it.each(['LogRefused', 'OutcomeUnknown'] as const)('are repeated from a snapshot after %s', async (code) => {
    const wait = vi.spyOn(platform, 'wait').mockImplementation(() => platform.pause());
    onTestFinished(() => wait.mockRestore());
    const cluster = new Cluster();
    const { propose } = cluster;
    const keys: string[] = [];
    const former = cluster.join((_, key) => keys.push(key));
    const refused: Uint8Array[] = [];
    cluster.propose = (data) => {
      if (refused.push(data) === 3) former.effects.setActive(false);
      return Promise.reject(new MemoirError(code, 'no leader'));
    };
    former.effects.setActive(true);
    cluster.run('say', 'a');
    await eventually(() => expect(refused).toHaveLength(3));
    cluster.propose = propose;
    const next = cluster.join((_, key) => keys.push(key));
    await next.fsm.restore(former.fsm.snapshot().persist());
    next.effects.setActive(true);
    await next.effects.control.idle();
    cluster.append(refused[0]!);
    expect([keys, cluster.errors]).toEqual([[keys[0], keys[0]], []]);
  });

  it('are parked beyond all limits, and any node can retry or skip them', async () => {
    const cluster = new Cluster();
    const limits = { rowBytesMax: 500, limits: { bytes: 700 } };
    const leader = cluster.join(fail, limits);
    const { control } = cluster.join(fail, limits).effects;
    leader.effects.setActive(true);
    cluster.run('say', 'a');
    await leader.effects.control.idle();
    const [parked] = control.parked();
    expect(cluster.errors).toMatchObject([{ message: expect.stringContaining('node.effects.retry') as string }]);
    cluster.append(cluster.log.at(-1)!);
    expect(control.parked()).toEqual([parked]);
    leader.effects.setActive(false);
    await control.retry(parked!.key);
    expect(control.due()).toHaveLength(1);
    await control.skip(parked!.key);
    expect(leader.effects.control.due()).toEqual([]);
  });

  it('wait after a restore under a new lineage, and a late resume discards nothing', async () => {
    const cluster = new Cluster();
    const sent: string[] = [];
    const { fsm, effects: own } = cluster.join((text) => sent.push(text));
    const restoreAsCopy = async (): Promise<void> => {
      const mails = effects({ name: 'mails', events, on: { Said: ignore } });
      const copy = createStore({ tables, events, effects: [mails], idWindow: 1, onError: ignore });
      await copy.restore(await fsm.store.snapshot().toBytes(), { lineage: lineageOfCopy(platform.lineage()) });
      await fsm.restore(await copy.snapshot().toBytes());
      copy.close();
    };
    cluster.run('say', 'old');
    await restoreAsCopy();
    own.setActive(true);
    await expect(own.control.idle()).rejects.toThrow('node.effects.resume("mails"');
    await own.control.resume('mails', { from: 'latest' });
    const resumption = cluster.log.at(-1)!;
    cluster.run('say', 'new');
    cluster.append(resumption);
    await own.control.idle();
    expect(sent).toEqual(['new']);
    await restoreAsCopy();
    cluster.append(resumption);
    expect(fsm.store.stats().effects[0]!.state).toBe('waiting');
  });

  it.each([
    ['restore', ['new'], []],
    ['latest', [], [{ reason: 'DeliveriesDropped', actual: 1 }]],
  ] as const)('tell those after a restore from the earlier ones, to resume from %s', async (from, wanted, warnings) => {
    const cluster = new Cluster();
    const sent: string[] = [];
    const { fsm, effects: own } = cluster.join((text) => sent.push(text));
    cluster.run('say', 'old');
    const mails = effects({ name: 'mails', events, on: { Said: ignore } });
    using copy = createStore({ tables, events, effects: [mails], idWindow: 1, onError: ignore });
    await copy.restore(await fsm.store.snapshot().toBytes(), { lineage: lineageOfCopy(platform.lineage()) });
    await fsm.restore(await copy.snapshot().toBytes());
    cluster.run('say', 'new');
    own.setActive(true);
    await own.control.resume('mails', { from });
    await own.control.idle();
    expect([sent, cluster.errors.filter(({ isWarning }) => isWarning)]).toMatchObject([wanted, warnings]);
  });

  it('do not hold up `close` if their outcome cannot be applied', async () => {
    const cluster = new Cluster();
    const { effects: own } = cluster.join(ignore);
    const proposed = new Promise<void>((resolve) => {
      cluster.propose = () => new Promise(() => resolve());
    });
    own.setActive(true);
    cluster.run('say', 'a');
    await proposed;
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const onClosed = vi.fn();
    void own.close().then(onClosed);
    await vi.advanceTimersByTimeAsync(4000);
    expect(onClosed).toHaveBeenCalledOnce();
    expect([own.control.due().length, cluster.errors]).toEqual([1, []]);
  });
});

describe('releases', () => {
  it('can add effects, and remove them when nothing is due', async () => {
    const cluster = new Cluster();
    const first = cluster.join(fail, {}, false);
    cluster.run('say', 'before');
    expect(first.effects).toBeUndefined();
    const second = cluster.join(ignore);
    await second.fsm.restore(cluster.machines.shift()!.snapshot().persist());
    cluster.run('say', 'after');
    const other = effects({ name: 'other', events, on: { Said: ignore } });
    const renamed = new Cluster().join(undefined, { effects: [other] });
    expect(second.effects.lossIn(undefined)).toContain('mails (1 due, 0 parked)');
    expect(second.effects.lossIn(renamed.effects)).toContain('mails (1 due, 0 parked)');
    expect(second.effects.lossIn(new Cluster().join(ignore).effects)).toBeUndefined();
    second.effects.setActive(true);
    await second.effects.control.idle();
    expect(second.effects.lossIn(undefined)).toBeUndefined();
    const third = cluster.join(undefined);
    await third.fsm.restore(cluster.machines.shift()!.snapshot().persist());
    cluster.append(cluster.log.at(-1)!);
    expect(cluster.errors).toEqual([]);
  });

  it('of a bare machine have no effects', () => {
    expect(() => buildFsm({ tables, commands, effects: [] } as unknown as AnyFsmOptions)).toThrow('use openNode');
  });
});
