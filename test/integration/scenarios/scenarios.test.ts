// Runs every scenario on every deployment, and compares each result with its cell in docs/reference/deployments.md.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { MemoirError } from 'memoir';
import { fileLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { rejectionOf } from '../../support/assertions/thrown-errors.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';
import { buildRaftd } from '../../support/state-machines/raft-nodes.js';
import {
  inMemory,
  inTenant,
  localConsensus,
  onCluster,
  onFolder,
  onPostgres,
  onServer,
  realRaft,
  type OnError,
} from './deployments.js';
import { SCENARIOS, type Task } from './scenarios.js';
import { siteOf, type Deployment, type Site } from './site.js';

const COLUMNS = ['memory', 'folder', 'PostgreSQL', 'etcd, JetStream', 'tenant', 'cluster'] as const;
type Column = (typeof COLUMNS)[number];

const TASKS = Object.keys(SCENARIOS) as Task[];

const connectionString = await createDatabase();

/** Elections and the processes of raftd take minutes in all, so only `test:long` sets this. */
const hasRealRaft = process.env['MEMOIR_CONSENSUS'] === 'raft';
if (hasRealRaft) beforeAll(buildRaftd, 300_000);

type NamedDeployment = [string, Column, (onError: OnError) => Deployment | Promise<Deployment>];

const DEFAULT_DEPLOYMENTS: NamedDeployment[] = [
  ['in memory', 'memory', inMemory],
  ['on a folder', 'folder', onFolder],
  ['on PostgreSQL', 'PostgreSQL', (onError) => onPostgres(onError, connectionString)],
  ['on a folder that fits into its window', 'folder', (onError) => onFolder(onError, testFolder(), true)],
  [
    'on a log in PostgreSQL that fits into its window',
    'PostgreSQL',
    (onError) => onPostgres(onError, connectionString, true),
  ],
  ['in a tenant with a folder', 'tenant', (onError) => inTenant(onError, fileLogs({ dir: testFolder() }))],
  [
    'in a tenant on PostgreSQL',
    'tenant',
    (onError) => inTenant(onError, postgresLogs({ connectionString, name: randomUUID() })),
  ],
  ['on a cluster', 'cluster', async (onError) => onCluster(onError, hasRealRaft ? await realRaft() : localConsensus())],
];

/** The gate's stage `databases` runs these, on the servers that it builds. */
const DATABASES: NamedDeployment[] = [
  ['on etcd', 'etcd, JetStream', (onError) => onServer(onError, 'etcd')],
  ['on JetStream', 'etcd, JetStream', (onError) => onServer(onError, 'nats')],
];

const DEPLOYMENTS = process.env['MEMOIR_SCENARIOS'] === 'databases' ? DATABASES : DEFAULT_DEPLOYMENTS;

/** An error whose message `says` what to do. */
interface Refusal {
  readonly says: RegExp;
}

const REFUSALS: Partial<Record<Column, Partial<Record<Task, Refusal>>>> = {
  memory: {
    'resume a named subscription': { says: /keep the `position` of the messages for `after`/ },
    'add a projection of past events': { says: /projection points.*open the store on its log/ },
    'change a projection of past events': { says: /projection points.*call `rebuild`/ },
    'change the source of a chain': { says: /projection points.*call `rebuild`/ },
    'ask a new projection about the past': { says: /projection points.*open the store on its log/ },
    'deploy with an online rebuild': { says: /^rebuild: unknown option/ },
    'read the past after a restart': { says: /the oldest readable batch is/ },
    'read the past after a restore': { says: /the oldest readable batch is 5/ },
  },
  'etcd, JetStream': {
    'erase a person': { says: /Use `fileLog` or `postgresLog`/ },
  },
};

/** Returns what the table must say. Anything but a success or the expected refusal fails the test. */
async function resultOf(task: Task, site: Site, refusal: Refusal | undefined): Promise<string> {
  if (refusal === undefined) {
    await SCENARIOS[task](site);
    for (const store of site.stores()) store.check({ report: true });
    return 'yes';
  }
  const error = await rejectionOf(SCENARIOS[task](site));
  expect(error.message).toMatch(refusal.says);
  // A refusal leaves the program running.
  await site.run('register', { id: 'zoe', email: 'zoe@example.org' });
  for (const store of site.stores()) expect(store.now().customers.has('zoe')).toBe(true);
  return `\`${error.code}\``;
}

/** The cells of the table of tasks, by line, with the text of each link in its place. */
function documentedTable(): string[][] {
  const page = readFileSync(join(root, 'docs/reference/deployments.md'), 'utf8').replaceAll(/\[(.*?)\]\(.*?\)/g, '$1');
  const lines = page
    .split('\n\n')
    .find((block) => block.startsWith('| task '))!
    .split('\n');
  return lines.map((line) => line.split(/ *\| */).slice(1, -1));
}

const [header, _rule, ...rows] = documentedTable();

it('has a row in the manual for each scenario, and a column for each deployment', () => {
  expect(header).toEqual(['task', ...COLUMNS]);
  expect(rows.map(([task]) => task)).toEqual(TASKS);
});

describe.each(DEPLOYMENTS)('a program %s', (_, column, start) => {
  it.each(TASKS)('does as the manual says: %s', async (task) => {
    const warnings: unknown[] = [];
    const deployment = await start((warning) => void warnings.push(warning));
    onTestFinished(() => deployment.close());

    const result = await resultOf(task, siteOf(deployment), REFUSALS[column]?.[task]);
    expect(result).toBe(rows.find(([name]) => name === task)?.[header!.indexOf(column)]);
    // A node warns if it takes 10 s to start, as it can on a busy machine.
    // A node that does not lead reports the rows until the leader has repaired them.
    const isRepair = task === 'repair a forgotten version';
    const ignored: unknown[] = ['NodeStale', ...(isRepair ? ['FoldChanged'] : [])];
    const reported = (warnings as MemoirError[]).filter(({ reason }) => !ignored.includes(reason));
    const reasons = reported.map((one) => (one.reason === 'ProjectionRepaired' ? one.reason : one));
    expect([...new Set(reasons)]).toEqual(isRepair ? ['ProjectionRepaired'] : []);
  });
});
