import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { inspector, serveInspector } from 'memoir/inspector';
import { metrics } from 'memoir/metrics';
import { fileLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { describe, expect, it } from 'vitest';

import { parsePrometheus } from '../../support/assertions/prometheus-parser.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { openTeams } from '../../support/stores/teams.js';

const databaseUrl = await createDatabase();

describe.each([
  ['folders', () => fileLogs({ dir: testFolder() })],
  ['PostgreSQL', () => postgresLogs({ connectionString: databaseUrl, name: randomUUID() })],
])('watching stores in %s', (_, newLogs) => {
  it('adds up their metrics, names the largest, and keeps the counters of closed ones', async () => {
    const { teams, add } = await openTeams(newLogs(), { openMax: 2 });
    const samples = (name: RegExp) =>
      [...parsePrometheus(metrics({ teams }).text()).values()]
        .flatMap((one) => one.samples)
        .filter((one) => name.test(one.name));
    expect(samples(/stores_open$|log_head/)).toMatchObject([{ value: 0 }]);
    await add('a', '1');
    await expect(add('a', '1')).rejects.toThrow('already has');
    await add('"b\\', '1', 'x'.repeat(1e5));
    await add('c', '1');
    expect(samples(/table_rows/).find(({ labels }) => labels['table'] === 'notes')).toMatchObject({ value: 2 });
    expect(samples(/largest/).map(({ labels }) => labels['name'])).toEqual(['"b\\', 'c']);
    expect(samples(/errors_total|evicted/)).toMatchObject([{ value: 1 }, { value: 1 }]);
    const counters = samples(/_(total|count|sum|bucket)$/);
    await teams.use('c', (store) => store.close());
    await teams.close();
    expect(samples(/_(total|count|sum|bucket)$/)).toEqual(counters);
  });

  it('gives OpenTelemetry the durations of stores that open later', async () => {
    const { teams, add } = await openTeams(newLogs());
    await add('a', '1');
    const recorded: string[] = [];
    metrics(teams).addTo({
      createObservableCounter: () => ({}),
      createObservableUpDownCounter: () => ({}),
      createObservableGauge: () => ({}),
      createHistogram: (name) => ({ record: () => recorded.push(name) }),
      addBatchObservableCallback() {},
      removeBatchObservableCallback() {},
    });
    for (const name of 'ab') await add(name, '2');
    expect(recorded.filter((name) => name === 'memoir.transaction.duration')).toHaveLength(2);
  });

  it('shows the store that a request names, creates none, and delays no deletion', async () => {
    const { teams, add } = await openTeams(newLogs(), { idleMs: 0 });
    for (const name of 'ab') await add(name, `note of ${name}`);
    expect(() => inspector(teams)).toThrow('needs the option store');
    await using page = await serveInspector(
      inspector(teams, {
        store: ({ url }) => url!.split('/')[1]!,
        allowUndo: true,
        queries: { size: (view) => view.notes.size },
      }),
    );
    const get = (path: string) => fetch(page.url.replace('?', `${path}&`));
    expect(await (await get('b/schema?')).json()).toMatchObject({ title: 'b' });
    expect(await (await get('a/rows?table=notes')).text()).toContain('note of a');
    expect([(await get('c/schema?')).status, await teams.has('c')]).toEqual([404, false]);
    const waiting = get('a/news?');
    await sleep(300);
    expect(await Promise.race([teams.delete('a'), sleep(15_000, false, { ref: false })])).toBe(true);
    await waiting;
  });
});
