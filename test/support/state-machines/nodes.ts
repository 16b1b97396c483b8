import { join } from 'node:path';

import { onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection, type Command } from '../../../src/entries/commands.js';
import { openNode, type ClusterNode, type ConsensusPlan } from '../../../src/entries/fsm.js';
import { table, type MemoirError } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/storage/file/file-log.js';
import { REAL_RUNTIME, RUNTIME, type Runtime } from '../../../src/fsm/node/runtime.js';
import { localCluster } from '../../../src/tools/testing/local-cluster.js';
import { testFolder } from '../folders/temporary-folders.js';

export const Job = z.object({ id: z.string(), name: z.string() });
const tables = { jobs: table(Job, { primaryKey: 'id' }) };
const command = commandOn(tables);

export const v1 = {
  tables,
  commands: {
    add: command(Job, (tx, job) => tx.jobs.insert(job).id),
    remove: command(z.string(), (tx, id) => {
      if (!tx.jobs.has(id)) throw new Rejection('Missing', `there is no job ${id}`, { id });
      tx.jobs.delete(id);
    }),
    count: command(z.null(), (tx) => BigInt(tx.nextId('count'))),
    time: command(z.null(), (_tx, _input, { at }) => at),
  },
};

const Job2 = Job.extend({ urgent: z.boolean() });
const tables2 = {
  jobs: table(Job2, { primaryKey: 'id', indexes: { byName: { on: ['name'], unique: true } } }),
  tokens: table(z.object({ id: z.string() }), { primaryKey: 'id' }),
};
const command2 = commandOn(tables2);

/** Adds a field, a unique index and a table, and changes the input of `add`. */
export const v2 = {
  release: 2,
  tables: tables2,
  migrate: { jobs: { 2: (job: z.infer<typeof Job>) => ({ ...job, urgent: false }) } },
  commands: {
    add: command2(Job2, (tx, job) => tx.jobs.insert(job).id),
    remove: command2(z.string(), (tx, id) => void tx.jobs.delete(id)),
    count: command2(z.null(), (tx) => BigInt(tx.nextId('count'))),
    grant: command2(z.string(), (tx, id) => void tx.tokens.put({ id })),
  },
};

type Loose = Readonly<Record<string, Command<typeof tables2, unknown, unknown>>>;

/** Tests give their nodes many kinds of definitions, which these types cover. */
export type TestNode = ClusterNode<typeof tables2, Loose>;

/** A cluster in this process, whose nodes do their background work ten times as often. All ends with the test. */
export function testCluster({ hasFolders = false } = {}) {
  const cluster = localCluster();
  const root = testFolder();
  const nodes: TestNode[] = [];
  const errors: (MemoirError & { node: string })[] = [];
  /** By how much the clock of a node is wrong, in ms. */
  const skews = new Map<string, number>();
  onTestFinished(async () => {
    await Promise.allSettled(nodes.map((node) => node.close()));
  });
  const open = async (id: string, options: object = v1, consensus: ConsensusPlan = cluster.member(id)) => {
    const runtime: Runtime = {
      ...REAL_RUNTIME,
      clock: () => Date.now() + (skews.get(id) ?? 0),
      after: (ms, act) => REAL_RUNTIME.after(ms <= 500 ? ms / 10 : ms, act),
    };
    const given: object = {
      consensus,
      stateHash: true,
      onError: (error: unknown) => void errors.push(Object.assign(error as MemoirError, { node: id })),
      ...(hasFolders && { log: fileLog({ dir: join(root, id) }) }),
      ...(options as typeof v1),
      [RUNTIME]: runtime,
    };
    const node = (await openNode(given as never)) as unknown as TestNode;
    nodes.push(node);
    return node;
  };
  /** Opens n1, which leads, n2 and n3. */
  const openThree = async (options: object = v1) =>
    [await open('n1', options), await open('n2', options), await open('n3', options)] as const;
  return { cluster, root, errors, skews, open, openThree };
}

/** The entries of a golden file. */
export function decoded(entries: readonly { index: number; term: number; data: string }[]) {
  return entries.map((entry) => ({ ...entry, data: Buffer.from(entry.data, 'base64') }));
}

/** The hashes of nodes that have applied all entries, without duplicates. */
export async function hashesOf(...nodes: readonly TestNode[]): Promise<Set<string>> {
  return new Set(await Promise.all(nodes.map((node) => node.read(() => node.stateHash()))));
}

export async function idsOf(node: TestNode): Promise<string[]> {
  return node.read((db) => [...db.jobs.scan()].map(({ id }) => id));
}
