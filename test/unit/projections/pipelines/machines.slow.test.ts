// Nodes have different second subscriptions, so hidden state must change the outcome of no entry.
import { commandOn } from 'memoir/commands';
import { pipeline, put } from 'memoir/folds';
import { createFsm } from 'memoir/fsm';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { hashesOf } from '../../../support/state-machines/nodes.js';
import {
  events,
  keyed,
  payments,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

const refused = { code: 'ProjectionStale', reason: 'HiddenState', projection: 'totals' };
const command = commandOn({ users }, events);
const sumOf = (db: unknown) => (db as { totals: Map<string, { sum: number }> }).totals.get('ada')?.sum;
const commands = {
  pay: command(z.number(), (tx, sum) => void tx.emit('Paid', { user: 'ada', sum })),
  total: command(z.null(), (tx) => sumOf(tx)),
};
const inSecondBatch =
  (fail: () => unknown): Pipe =>
  (input) =>
    rx.merge(unseeded(input), payments(input).pipe(rx.skip(1), rx.tap(fail), rx.ignoreElements()));

describe('a machine', () => {
  it.each<[string, Pipe]>([
    ['writes other rows', unseeded],
    ['throws', inSecondBatch(() => JSON.parse('') as never)],
    ['starts a timer', inSecondBatch(() => setInterval(() => {}, 1000))],
  ])('applies entries as a restarted one does, and refuses reads, if the second subscription %s', async (_, pipe) => {
    const errors: unknown[] = [];
    const open = () => {
      const throughStore = command(z.null(), (): number | undefined => sumOf(machine.store.now()));
      const machine: ReturnType<typeof createFsm> = createFsm({
        tables: { users },
        events,
        projections: [totalsOf(pipe)],
        commands: { ...commands, throughStore },
        stateHash: true,
        onError: (error) => void errors.push(error),
      }) as never;
      return machine;
    };
    using running = open();
    let restarted = open();
    const entries = [
      ['pay', 3],
      ['pay', 4],
      ['pay', 5],
      ['total', null],
      ['throughStore', null],
    ] as const;
    const values: unknown[] = [];
    for (const [i, [name, input]] of entries.entries()) {
      const entry = { index: i + 1, term: 1, data: running.encode(name, input as never) };
      const answer = running.apply(entry);
      expect([answer.status, answer]).toEqual(['accepted', restarted.apply(entry)]);
      values.push(Reflect.get(answer, 'value'));
      using old = restarted;
      restarted = open();
      await restarted.restore(old.snapshot().persist());
    }
    using last = restarted;
    expect([values.slice(3), running.store.stateHash()]).toEqual([[5, 5], last.store.stateHash()]);
    expect(errorOf(() => sumOf(running.store.now()))).toMatchObject(refused);
    expect(errors).toMatchObject([{ reason: 'HiddenState', offset: 2 }]);
  });
});

it('finds no hidden state in a `durable.scan` that runs through the switch of the rules', () => {
  const totals = pipeline({
    name: 'totals',
    events,
    tables,
    durable: true,
    pipe: (input) =>
      input.events.pipe(
        rx.map(({ data }) => JSON.stringify(data)),
        input.durable.scan('seen', (seen, text) => ({ ...seen, [text]: true }), {}),
        rx.map((seen) => put(input.saved.totals, { user: 'ada', sum: Object.keys(seen).length })),
      ),
  });
  using machine = createFsm({ tables: { users }, events, projections: [totals], commands: { pay: commands.pay } });
  const apply = (data: Uint8Array) => machine.apply({ index: machine.appliedIndex + 1, term: 1, data });
  apply(machine.encode('pay', 9).with(0, 1)); // in the format of 0.12
  apply(machine.encode('pay', 8));
  for (const data of machine.setupEntries({ upgrade: true })) apply(data);
  for (const sum of [7, 7]) apply(machine.encode('pay', sum));
  expect(sumOf(machine.store.now())).toBe(3);
});

it('a cluster refuses a command that finds hidden state, as a store does, until a release corrects it', async () => {
  const { deploy, nodes } = deployingCluster(['n1', 'n2', 'n3']);
  const release = (pipe: Pipe, version: number) => ({
    tables: { users },
    events,
    commands,
    projections: [pipeline({ name: 'totals', version, sources: { users }, events, tables, pipe })],
  });
  const first = await deploy(release(unseeded, 1));
  await first.run('pay', 3);
  await expect(nodes[1]!.run('pay', 4)).rejects.toThrow('keeps state outside its tables');
  await (await deploy(release(keyed, 2))).run('pay', 1);
  expect(await Promise.all(nodes.map((node) => node.read(sumOf)))).toEqual([4, 4, 4]);
  expect((await hashesOf(...nodes)).size).toBe(1);
});
