import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { createStore, effects, openStore, schedule, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { metrics } from 'memoir/metrics';
import { fileLogs, openStores } from 'memoir/stores';
import { localCluster } from 'memoir/testing';
import { describe, expect, it } from 'vitest';

import { count, groupBy } from '../../../src/entries/folds.js';
import { parsePrometheus } from '../../support/assertions/prometheus-parser.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

interface Dashboard {
  readonly panels: readonly {
    readonly title: string;
    readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
}

/** The labels of each metric of a store that has everything that can be measured. `instance` is added by Prometheus. */
async function exported(): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const tasks = table(t.strict({ id: t.Int }), { primaryKey: 'id', limits: { rows: 9 } });
  const dir = testFolder();
  const events = { Added: t.strict({ id: t.Int }) };
  const refuse = (): void => {
    throw new Error('down');
  };
  const mails = effects({ name: 'mails', events, on: { Added: refuse } });
  const log = fileLog({ dir });
  await using store = await openStore({ environment: 'test', tables: { tasks }, events, effects: [mails], log });
  await store.transact((tx) => {
    tx.tasks.insert({ id: 1 });
    tx.emit('Added', { id: 1 });
    schedule(tx, 'Added', { id: 2 }, { at: tx.at + 3_600_000 });
  });
  await expect(store.transact((tx) => tx.tasks.insert({ id: 1 }))).rejects.toThrow('already has');
  await expect.poll(() => store.stats().effects[0]?.lastError).toBeDefined();
  await store.project(groupBy({ name: 'ids', of: { tasks }, by: 'id', measures: { n: count() } }));
  using _view = await store.asOf(0);
  const following = store.changes({ name: 'export', from: 'now' }).subscribe();
  const commands = { ping: commandOn({})(t.null, () => null) };
  const health = () => Promise.resolve({ certificateExpiresAt: 1 });
  await using node = await openNode({
    tables: { tasks },
    commands,
    consensus: {
      start: async (listener) => Object.assign(await localCluster().member('a').start(listener), { health }),
    },
  });
  await expect.poll(() => node.status()).toMatchObject({ state: 'running', members: [{ isReachable: true }] });
  const backup = { url: 's3://backups/shop', status: () => ({ state: 'running', head: 1, ageMs: 0, failures: 0 }) };
  const found = new Map<string, ReadonlySet<string>>();
  for (const { samples } of parsePrometheus(metrics({ node, store, backup }).text()).values())
    for (const { name, labels } of samples) found.set(name, new Set(['instance', ...Object.keys(labels)]));
  following.unsubscribe();
  return found;
}

/** The metrics of a set of stores, one of which is open. */
async function exportedByStores(): Promise<string[]> {
  const dir = testFolder();
  const tasks = table(t.strict({ id: t.Int }), { primaryKey: 'id' });
  await using teams = await openStores({ tables: { tasks }, logs: fileLogs({ dir }) });
  await teams.create('acme');
  return namesIn(await teams.use('acme', () => metrics({ teams }).text()));
}

/** The metrics of a store that has yet to build a projection, and of one whose projection is verified. */
async function exportedByRebuild(): Promise<string[]> {
  const tables = { tasks: table(t.strict({ id: t.Int }), { primaryKey: 'id' }) };
  const medium = new MemoryMedium();
  const old = await openStore({ tables, log: medium.plan() });
  await old.transact((tx) => tx.tasks.insert({ id: 1 }));
  await old.close();
  const projections = [groupBy({ name: 'ids', of: tables, by: 'id', measures: { n: count() } })];
  await using store = await openStore({ tables, projections, log: medium.plan(), rebuild: 'online' });
  using empty = createStore({ tables, projections });
  return namesIn(metrics({ store, empty }).text());
}

function namesIn(text: string): string[] {
  return [...parsePrometheus(text).values()].flatMap(({ samples }) => samples.map(({ name }) => name));
}

describe('the Grafana dashboard', () => {
  const { panels } = JSON.parse(readFileSync(join(root, 'examples/grafana/dashboard.json'), 'utf8')) as Dashboard;
  const targets = panels.flatMap((panel) => (panel.targets ?? []).map((one) => ({ title: panel.title, ...one })));

  it('asks only for metrics and labels that stores have', async () => {
    const metricLabels = await exported();
    expect(targets.length).toBeGreaterThan(15);
    for (const { title, expr, legendFormat } of targets) {
      const [name] = /memoir_\w+/.exec(expr)!;
      const labels = [
        ...[...expr.matchAll(/(\w+)(?:!?=~?)"/g)].map((match) => match[1]!),
        ...[...expr.matchAll(/by \(([^)]+)\)/g)].flatMap((match) => match[1]!.split(', ')),
        ...[...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map((match) => match[1]!),
      ];
      expect([...metricLabels.keys()], title).toContain(name);
      expect([...(metricLabels.get(name) ?? [])], `${title}: ${expr}`).toEqual(expect.arrayContaining(labels));
    }
  });
});

it('docs/reference/metrics.md lists every metric', async () => {
  const page = readFileSync(join(root, 'docs/reference/metrics.md'), 'utf8');
  const listed = [...page.matchAll(/^\| `memoir_[^|]+/gm)].flatMap(([names]) => names.match(/\w+/g)!);
  const all = [...(await exported()).keys(), ...(await exportedByStores()), ...(await exportedByRebuild())];
  const names = all.map((name) => name.replace(/_(bucket|sum|count)$/, ''));
  expect(listed.toSorted()).toEqual([...new Set(names)].toSorted());
});
