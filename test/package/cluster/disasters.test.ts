import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { filesWith } from '../../support/folders/folder-contents.js';
import { allNotes, Cluster, FOUNDERS, timed, until } from './cluster.js';

const ADDRESS = 'ada@example.org';

async function notesOf(cluster: Cluster): Promise<string[]> {
  return (await cluster.all('rows')).map(({ notes }) => notes.map(({ id }) => id).join());
}

/** Opens an event stream, as an `EventSource` does. */
function changes(cluster: Cluster, id: string, lastId = ''): Promise<Response> {
  return fetch(`${cluster.url(id)}/changes`, { headers: { accept: 'text/event-stream', 'last-event-id': lastId } });
}

/** Backs up the folder of a node, once that has a note. */
async function backUp(cluster: Cluster, note: string): Promise<string> {
  const backup = join(cluster.folder, 'backup');
  await until(async () => {
    await cluster.node('a').call('backUp', backup);
    expect(filesWith(note, backup)).not.toEqual([]);
  });
  return backup;
}

async function restore(cluster: Cluster, backup: string): Promise<void> {
  await until(async () => cluster.node(await cluster.leader()).call('restore', backup));
}

/** Erases while every node increments a note, and checks that no increment is lost. */
async function eraseUnderLoad(cluster: Cluster): Promise<void> {
  const done = new AbortController();
  let count = await cluster.node('a').call('count', 'kept', 60_000);
  const writers = FOUNDERS.map(async (id) => {
    for (; !done.signal.aborted; count++) await cluster.node(id).call('increment', 'kept');
  });
  const erasure = cluster.node(await cluster.leader()).call('erase', ADDRESS);
  await timed('an erasure', () => Promise.all([erasure.finally(() => done.abort()), ...writers]));
  expect(await erasure).toMatchObject({ isFound: true });
  expect(await cluster.node('c').call('count', 'kept', 60_000)).toBe(count);
}

it('erases a row, and deletes the history, from the folders of all nodes, and from those of Raft', async () => {
  const cluster = await Cluster.found();
  const node = cluster.node('b');
  const first = await node.call('add', 'first', 60_000);
  for (const note of [ADDRESS, 'a secret']) await node.call('run', 'note', note);
  for (let i = 0; i < 120; i++) await node.call('run', 'note', 'kept');
  for (const id of FOUNDERS)
    await until(() => expect(filesWith('a secret', join(cluster.folder, id, 'raft/snapshots'))).not.toEqual([]));

  expect(filesWith(ADDRESS, cluster.folder)).toEqual(
    expect.arrayContaining(FOUNDERS.map((id) => expect.stringContaining(`${id}/raft/log-`))),
  );
  await eraseUnderLoad(cluster);
  expect(filesWith(ADDRESS, cluster.folder)).toEqual([]);
  expect(await cluster.hashes()).toHaveLength(1);
  for (const id of FOUNDERS)
    expect(await cluster.node(id).call('jobsAt', first.offset)).toEqual([{ id: 'first', runs: 1 }]);

  const { index, offset } = await node.call('run', 'forget', 'a secret');
  await node.call('deleteHistory', index);
  expect(filesWith('a secret', cluster.folder)).toEqual([]);

  await cluster.stop('c', 'a crash');
  await Promise.all([cluster.start('c', 1), cluster.start('d', 1)]);
  expect(await notesOf(cluster)).toEqual(['kept', 'kept', 'kept', 'kept']);
  expect(filesWith('a secret', join(cluster.folder, 'd'))).toEqual([]);
  await expect(cluster.node('c').call('jobsAt', offset - 1)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  for (const report of cluster.reports) expect(report).toMatchObject({ id: 'd', reason: 'HistoryIncomplete' });
});

it('restores a backup into a running cluster, whose clients and streams start over, and into a new one', async () => {
  const cluster = await Cluster.found();
  const client = cluster.connect();
  let shown: string | undefined;
  client.live(allNotes).subscribe(({ value }) => (shown = value.map(({ id }) => id).join()));
  await client.run('note', 'saved');
  const backup = await backUp(cluster, 'saved');
  const stream = await changes(cluster, 'b');
  await client.run('note', 'lost');
  await until(() => expect(shown).toBe('lost,saved'));
  await cluster.stop('c', 'SIGTERM');

  await restore(cluster, backup);
  await until(() => expect(shown).toBe('saved'));
  await client.run('note', 'later');
  await cluster.start('c', 1);
  expect(await notesOf(cluster)).toEqual(FOUNDERS.map(() => 'later,saved'));
  expect(await cluster.hashes()).toHaveLength(1);
  const text = await stream.text();
  expect(text).toContain('LineageChanged');
  const lastId = [...text.matchAll(/^id: ?(.+)$/gm)].at(-1)![1];
  for (const id of FOUNDERS)
    await until(async () => expect(await (await changes(cluster, id, lastId)).text()).toContain('LineageChanged'));

  const oldIds = await cluster.clusterIds();
  await Promise.all(FOUNDERS.map((id) => cluster.stop(id, 'a crash')));
  const fresh = await Cluster.found();
  const freshIds = await fresh.clusterIds();
  expect(freshIds).not.toEqual(oldIds);
  await restore(fresh, backup);
  await fresh.node('a').call('run', 'note', 'anew');
  await Promise.all(FOUNDERS.map((id) => fresh.stop(id, 'a crash')));
  await Promise.all(FOUNDERS.map((id) => fresh.start(id, 1)));
  expect(await notesOf(fresh)).toEqual(FOUNDERS.map(() => 'anew,saved'));
  expect(await fresh.clusterIds()).toEqual(freshIds);
  expect(await fresh.hashes()).toHaveLength(1);
  // The effect waits after a restore, and its leader says so.
  for (const { message } of [...cluster.reports, ...fresh.reports])
    expect(message).toMatch(/has installed a snapshot|the effect inbox waits/);
  await fresh.node('b').call('resumeEffect');
  await fresh.node('c').call('add', 'a job', 60_000);
  await until(() => expect(readFileSync(fresh.inbox, 'utf8')).toContain('a job'));
});
