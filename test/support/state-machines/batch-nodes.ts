// Nodes that replicate batches, on a log in memory and real folders.

import { join } from 'node:path';

import * as t from 'io-ts';
import { onTestFinished } from 'vitest';

import { commandOn, Rejection, sessionTables } from '../../../src/entries/commands.js';
import { openNode, type ClusterNode } from '../../../src/entries/fsm.js';
import { event, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { localCluster } from '../../../src/entries/testing.js';
import { testFolder } from '../folders/temporary-folders.js';

const people = table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' });
const counters = table(t.strict({ id: t.string, count: t.number }), { primaryKey: 'id' });
export const tables = { people, counters, ...sessionTables() };
const events = { Counted: event(t.strict({ count: t.number }), { personal: [] }) };
const command = commandOn(tables, events);

export const commands = {
  add: command(t.strict({ id: t.string, name: t.string }), (tx, person) => void tx.people.put(person)),
  count: command(t.string, (tx, id) => {
    const count = (tx.counters.get(id)?.count ?? 0) + 1;
    tx.counters.put({ id, count });
    tx.emit('Counted', { count }, { stream: id });
    return count;
  }),
  nameOf: command(t.string, (tx, id) => {
    const person = tx.people.get(id);
    if (person === undefined) throw new Rejection('Unknown', `nobody has the id ${id}`, { id });
    return person.name;
  }),
  token: command(t.null, (_tx, _input, { index }) => index),
  impure: command(t.string, (tx, id) => void tx.people.put({ id, name: `${Math.random()} ${Date.now()}` })),
  url: command(t.null, (tx) => {
    tx.people.put({ id: 'url', name: '' });
    return new URL('https://example.com') as never;
  }),
};

export const definitions = { tables, events, commands, personalMeta: [] } as const;

export type BatchNode = ClusterNode<typeof tables, typeof commands, typeof events>;

export type Db = ReturnType<BatchNode['store']['now']>;

export const openBatchNode = (options: object) => openNode(options as never) as Promise<unknown> as Promise<BatchNode>;

export const countOf = (id: string) => (db: Db) => db.counters.get(id)?.count ?? 0;

export function batchCluster(shared: object = {}) {
  const cluster = localCluster();
  const folder = testFolder();
  const errors: unknown[] = [];
  const opened: BatchNode[] = [];
  onTestFinished(async () => void (await Promise.allSettled(opened.map((node) => node.close()))));
  async function open(id: string, own: object = {}): Promise<BatchNode> {
    const log = fileLog({ dir: join(folder, id) });
    const onError = (error: unknown) => void errors.push(error);
    const options = { ...definitions, log, onError, consensus: cluster.member(id), ...shared, ...own };
    opened.push(await openBatchNode(options));
    return opened.at(-1)!;
  }
  /** The first node leads. */
  async function three(own?: object) {
    const nodes = [await open('a', own), await open('b', own), await open('c', own)] as const;
    for (const node of nodes) await node.waitForRelease();
    return nodes;
  }
  return { cluster, folder, errors, open, three };
}
