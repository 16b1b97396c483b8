import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import type { ConsensusPlan } from '../../../src/entries/fsm.js';
import { event, schedule } from '../../../src/entries/index.js';
import { testCluster, v1, type TestNode } from './nodes.js';

export const events = { Named: event(z.object({ name: z.string() }), { personal: [] }) };
const command = commandOn(v1.tables, events);

/** A program whose commands `name` and `announce` depend on a setting of its machine. */
export function programWith(name: string) {
  const commands = {
    ...v1.commands,
    name: command(z.string(), (tx, id) => void tx.jobs.put({ id, name })),
    announce: command(z.null(), (tx) => void tx.emit('Named', { name })),
    remind: command(z.null(), (tx) => schedule(tx, 'Named', { name: 'timer' }, { at: tx.at })),
    tick: command(z.null(), (tx) => schedule(tx, 'Named', { name: 'tick' }, { key: 'tick', at: tx.at, repeat: 500 })),
  };
  return { ...v1, environment: 'test', events, commands };
}

export const REFUSED = { code: 'LogRefused', reason: 'NodeDiverged' };

export const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: 20_000, interval: 10 });

/** Waits until each node lists these agreements for the members. */
export function untilListed(nodes: readonly TestNode[], ...agreements: readonly string[]): Promise<void> {
  return until(() => {
    for (const node of nodes) expect(node.status().members.map(({ agreement }) => agreement)).toEqual(agreements);
  });
}

export const namesOf = (node: TestNode) => node.read((db) => [...db.jobs.scan()].map(({ name }) => name));

/** Nodes from n1 on, one for each setting, with folders. n1 leads, and all agree on the job `a`. */
export async function divergingCluster(settings: readonly string[], shared: object = {}) {
  const made = testCluster({ hasFolders: true });
  /** Lets a test keep a leader in office, and see what nodes ask of it. */
  const leadership = { isStuck: false, transfers: 0, refusedCopies: 0 };
  const planOf = (id: string): ConsensusPlan => ({
    async start(listener) {
      const consensus = await made.cluster.member(id).start(listener);
      return {
        ...consensus,
        transferLeadership() {
          leadership.transfers++;
          return leadership.isStuck ? Promise.reject(new Error('no successor')) : consensus.transferLeadership();
        },
        async requestLeader(request) {
          const response = await consensus.requestLeader(request);
          if (new TextDecoder().decode(response).includes('the history cannot be copied')) leadership.refusedCopies++;
          return response;
        },
      };
    },
  });
  const start = (id: string, setting = 'right', options: object = {}) =>
    made.open(id, { ...programWith(setting), ...shared, ...options }, planOf(id));
  const replace = async (node: TestNode, options?: object) => {
    const { id } = node.consensus;
    await node.close();
    rmSync(join(made.root, id), { recursive: true });
    made.cluster.remove(id);
    return await start(id, 'right', options);
  };
  const nodes: TestNode[] = [];
  for (const setting of settings) nodes.push(await start(`n${nodes.length + 1}`, setting));
  await nodes[0]!.run('add', { id: 'a', name: 'first' });
  await untilListed(nodes, ...settings.map(() => 'agrees'));
  return { ...made, nodes: nodes as [TestNode, TestNode, TestNode, ...TestNode[]], leadership, start, replace };
}
