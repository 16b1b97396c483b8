// The nodes of these tests run in this process, each with its own raftd.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import { concatMap, retry } from 'rxjs';
import { beforeAll, expect, it, onTestFailed, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { openNode } from '../../../src/entries/fsm.js';
import { readAt, table, type MemoirError } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../src/entries/raft.js';
import { buildRaftd, raftNodes, type Id } from '../../support/state-machines/raft-nodes.js';

const IDS = ['a', 'b', 'c'] as const;
const LIMITS = { snapshotEvery: 20, entriesKept: 10, electionMs: 1000 };
const PATIENT = { timeoutMs: 90_000 };
const TRANSIENT = ['LogRefused', 'OutcomeUnknown', 'StoreClosed'];

const tables = { jobs: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
const events = { Added: t.strict({ id: t.number }) };
const command = commandOn(tables, events);
const commands = {
  add: command(t.number, (tx, id) => void tx.emit('Added', tx.jobs.put({ id }))),
};

const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: PATIENT.timeoutMs, interval: 25 });

async function found() {
  const { folder, founders, optionsOf, wipe } = await raftNodes();
  const errors: MemoirError[] = [];
  const lines: string[] = [];
  onTestFailed(() => console.error(errors, lines.slice(-50)));
  const published = new Set<number>();
  const storeOf = (id: Id) => join(folder, `${id}-store`);
  const open = (id: Id) =>
    openNode({
      tables,
      events,
      commands,
      subscriptions: ['broker'],
      environment: 'test',
      consensus: hashicorpRaft({
        ...optionsOf(id),
        bootstrap: founders,
        ...LIMITS,
        onLog: (line) => void lines.push(line),
      }),
      log: fileLog({ dir: storeOf(id) }),
      onError: (error) => void errors.push(error as MemoirError),
    });
  const nodes = new Map<Id, Awaited<ReturnType<typeof open>>>();
  const start = async (id: Id) => {
    const node = await open(id);
    const publishing = node.store.changes({ name: 'broker', from: 'now', events: ['Added'] }).pipe(
      concatMap(async (message) => {
        await sleep(5);
        if (nodes.get(id) !== node) return;
        for (const { data } of message.events) published.add(data.id);
        message.ack();
      }),
      retry({ delay: 100 }),
    );
    nodes.set(id, node);
    publishing.subscribe();
  };
  const stop = async (id: Id, { kills = false } = {}) => {
    const node = nodes.get(id)!;
    nodes.delete(id);
    if (kills) process.kill((await node.consensus.status()).pid, 'SIGKILL');
    await node.close();
  };
  const erase = (id: Id): void => {
    wipe(id);
    rmSync(storeOf(id), { recursive: true });
  };
  const untilWhole = () =>
    until(async () => {
      for (const node of nodes.values()) {
        expect(node.status()).toMatchObject({ state: 'running' });
        expect((await node.consensus.members()).filter(({ isVoter }) => isVoter)).toHaveLength(IDS.length);
      }
    });
  onTestFinished(async () => void (await Promise.all([...nodes.keys()].map((id) => stop(id)))));
  await Promise.all(IDS.map((id) => start(id)));
  await untilWhole();
  return { nodes, errors, published, start, stop, erase, untilWhole };
}

beforeAll(buildRaftd, 600_000);

it('keeps the history and delivers every event while each node is rebooted, and then replaced', async () => {
  const { nodes, errors, published, start, stop, erase, untilWhole } = await found();
  const first = await nodes.get('a')!.run('add', 0, PATIENT);
  const acknowledged = [0];
  const done = new AbortController();
  onTestFinished(() => done.abort());
  const write = async (): Promise<void> => {
    for (let id = 1; !done.signal.aborted; id++, await sleep(5))
      await [...nodes.values()][id % nodes.size]!.run('add', id, { timeoutMs: 500 }).then(
        () => acknowledged.push(id),
        ({ code }: MemoirError) => expect(code).toBeOneOf(TRANSIENT),
      );
  };
  const writing = write();
  for (const isReplaced of [false, true])
    for (const id of IDS) {
      const { lastIndex } = await nodes.get(id)!.consensus.status();
      await stop(id, { kills: true });
      if (isReplaced) erase(id);
      for (const { consensus } of nodes.values())
        await until(async () => expect((await consensus.status()).firstIndex).toBeGreaterThan(lastIndex + 10));
      await start(id);
      await untilWhole();
    }
  done.abort();
  await writing;

  for (const node of nodes.values()) {
    const ids = await node.read((db) => [...db.jobs.scan()].map(({ id }) => id), PATIENT);
    expect(ids).toEqual(expect.arrayContaining(acknowledged));
    expect(await readAt(node.store, node.offsetOf(first.index), (db) => [...db.jobs.scan()])).toEqual([{ id: 0 }]);
    await until(() => expect(ids.filter((id) => !published.has(id))).toEqual([]));
  }
  // A node halts when its raftd is killed, and can be stale on a busy machine.
  expect(errors.filter(({ reason }) => reason !== 'NodeHalted' && reason !== 'NodeStale')).toEqual([]);
});
