import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import * as t from 'io-ts';
import { createStore, effects, openStore, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { metrics } from 'memoir/metrics';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { ClaimingProgram } from '../../../support/logs/claiming-program.js';
import { MemoryBucket } from '../../../support/logs/memory-bucket.js';

const tables = { tasks: table(t.strict({ id: t.Int }), { primaryKey: 'id' }) };

/** What a reader collects, as far as this test uses it. */
interface Collected {
  readonly errors: readonly unknown[];
  readonly resourceMetrics: {
    readonly scopeMetrics: readonly {
      readonly metrics: readonly {
        readonly descriptor: { readonly name: string; readonly unit: string };
        readonly dataPoints: readonly { readonly value: unknown }[];
      }[];
    }[];
  };
}

function startSdk() {
  const reader = new PeriodicExportingMetricReader({
    exporter: new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE),
  });
  const provider = new MeterProvider({ readers: [reader] });
  /** The data points of each metric. */
  const collect = async () => {
    const { resourceMetrics, errors }: Collected = await reader.collect();
    expect(errors).toEqual([]);
    const all = resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
    return new Map(all.map(({ descriptor, dataPoints }) => [descriptor.name, { ...descriptor, dataPoints }]));
  };
  onTestFinished(() => provider.shutdown());
  return { provider, collect };
}

it('OpenTelemetry reads the metrics of a durable store until they are removed', async () => {
  const dir = testFolder();
  const { provider, collect } = startSdk();
  await using store = await openStore({ tables, log: fileLog({ dir }) });
  const remove = metrics({ shop: store }).addTo(provider.getMeter('memoir'));
  await store.transact((tx) => tx.tasks.insert({ id: 1 }));
  await expect(store.transact((tx) => tx.tasks.insert({ id: 1 }))).rejects.toThrow('already has');

  const found = await collect();
  const attributes = { 'memoir.store': 'shop' };
  expect(found.get('memoir.transactions')).toMatchObject({
    unit: '{transaction}',
    dataPoints: [{ attributes, value: 1 }],
  });
  expect(found.get('memoir.table.row.count')?.dataPoints).toMatchObject([
    { attributes: { ...attributes, 'memoir.table': 'tasks' }, value: 1 },
  ]);
  expect(found.get('memoir.transaction.errors')?.dataPoints).toMatchObject([
    { attributes: { ...attributes, 'error.type': 'UniqueViolation' }, value: 1 },
  ]);
  for (const name of ['memoir.transaction.duration', 'memoir.log.sync.duration']) {
    const { unit, dataPoints } = found.get(name)!;
    expect(unit).toBe('s');
    const [{ value }] = dataPoints as readonly [{ value: { count: number; buckets: { boundaries: number[] } } }];
    expect(value).toMatchObject({ count: 1 });
    const { buckets } = store.stats().writes.durations;
    expect(value.buckets.boundaries).toEqual(buckets.map(({ limit }) => limit));
  }

  remove();
  await store.transact((tx) => tx.tasks.insert({ id: 2 }));
  const after = await collect();
  expect(after.get('memoir.transactions')?.dataPoints).toMatchObject([{ value: 1 }]);
  expect(after.get('memoir.transaction.duration')?.dataPoints).toMatchObject([{ value: { count: 1 } }]);
  expect(after.get('memoir.table.row.count')?.dataPoints).toMatchObject([{ value: 0 }]);
});

it('OpenTelemetry gets values that clear alerts for series that have ended', async () => {
  const { provider, collect } = startSdk();
  const valuesOf = async (...names: string[]) => {
    const found = await collect();
    return names.map((name) => found.get(`memoir.${name}`)?.dataPoints.map(({ value }) => value));
  };
  const events = { Joined: t.strict({}) };
  let send = (): void => {};
  const sent = new Promise<void>((resolve) => (send = resolve));
  const mails = effects({ name: 'mails', events, on: { Joined: () => sent } });
  using store = createStore({ tables, events, effects: [mails], clock: () => 5000 });
  metrics(store).addTo(provider.getMeter('memoir'));
  store.transact((tx) => tx.emit('Joined', {}));
  const [view, subscription] = [store.asOf(0), store.changes().subscribe()];
  expect(await valuesOf('pin.count', 'subscriber.count', 'effect.oldest')).toEqual([[1], [1], [5]]);

  view.close();
  subscription.unsubscribe();
  send();
  await store.effects.idle();
  const begin = Date.now() / 1000;
  const [oldest, ...others] = await valuesOf('effect.oldest', 'pin.count', 'pin.age', 'subscriber.count');
  expect(others).toEqual([[0], [0], [0]]);
  expect(oldest![0]).toBeGreaterThanOrEqual(begin);

  using _again = store.asOf(0);
  expect(await valuesOf('pin.count')).toEqual([[1]]);
});

it('OpenTelemetry reads the metrics of a node', async () => {
  const { provider, collect } = startSdk();
  const commands = { ping: commandOn({})(t.null, () => null) };
  await using node = await openNode({ tables, commands, consensus: localCluster().member('a') });
  metrics({ shop: node }).addTo(provider.getMeter('memoir'));
  await expect
    .poll(async () => (await collect()).get('memoir.member.reachable')?.dataPoints)
    .toMatchObject([{ attributes: { 'memoir.store': 'shop', 'memoir.member': 'a' }, value: 1 }]);
  expect((await collect()).get('memoir.node.is_leader')?.dataPoints).toMatchObject([{ value: 1 }]);
});

it('OpenTelemetry reads the metrics of a backup', async () => {
  const { provider, collect } = startSdk();
  await using program = await new ClaimingProgram(new MemoryBucket()).open();
  metrics({ shop: program.log }).addTo(provider.getMeter('memoir'));
  await program.add(1);
  await program.log.flush();
  const { head } = program.store;
  await program.setOutage(true).add(2);
  await expect(program.log.flush()).rejects.toThrow('injected');
  expect(Object.fromEntries(await collect())).toMatchObject({
    'memoir.backup.head': { dataPoints: [{ attributes: { 'memoir.store': 'shop' }, value: head }] },
    'memoir.backup.failures': { dataPoints: [{ value: 1 }] },
    'memoir.backup.age': { unit: 's', dataPoints: [{ value: expect.any(Number) }] },
  });
});
