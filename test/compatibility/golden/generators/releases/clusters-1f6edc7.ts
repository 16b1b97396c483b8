/**
 * Writes `clusters-1f6edc7.json.gz`: the logs and folders of small clusters of 0.13.
 *
 *     npx tsx test/compatibility/golden/generators/releases/clusters-1f6edc7.ts FOLDER BUILT_CHECKOUT_OF_1f6edc7
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';

import { z } from 'zod';

import * as commands from '../../../../../src/entries/commands.js';
import type * as Fsm from '../../../../../src/entries/fsm.js';
import * as index from '../../../../../src/entries/index.js';
import type * as Internal from '../../../../../src/entries/internal.js';
import type * as File from '../../../../../src/entries/log-file.js';
import type * as Testing from '../../../../../src/entries/testing.js';

const Job = z.object({ id: z.string(), name: z.string(), number: z.int(), token: z.number() });
const recurse = (): number => 1 + recurse();

interface Settings {
  /** What the command `add` writes, so that members can be made to differ. */
  readonly name?: string;
  readonly deliver?: (id: string) => void;
}

export function program({ name = 'right', deliver }: Settings = {}, memoir = { ...commands, ...index }) {
  const tables = { jobs: memoir.table(Job, { primaryKey: 'id' }), ...memoir.sessionTables() };
  const events = { Added: memoir.event(z.object({ id: z.string() }), { personal: [] }) };
  const command = memoir.commandOn(tables, events);
  const on = { Added: ({ data }: { readonly data: { readonly id: string } }) => deliver?.(data.id) };
  return {
    tables,
    events,
    effects: [memoir.effects({ name: 'mails', events, retry: { times: 100, firstMs: 60_000 }, on })],
    environment: 'golden',
    personalMeta: [],
    commands: {
      add: command(z.string(), (tx, id, info) => {
        tx.emit('Added', { id }, { stream: id });
        return tx.jobs.insert({ id, name, number: tx.nextId('jobs'), token: info.index }).number;
      }),
      recurse: command(z.null(), recurse),
    },
  };
}

/** What a consensus library has stored. Bytes are in base64. */
export interface StoredLog {
  readonly snapshot?: string | undefined;
  readonly entries: readonly { readonly index: number; readonly term: number; readonly data: string }[];
}

/** The contents of a folder's files by their paths, in base64. */
export type StoredFolder = Readonly<Record<string, string>>;

export interface StoredCluster extends StoredLog {
  readonly folders: Readonly<Record<string, StoredFolder>>;
  /** The state of the last member. */
  readonly jobs: readonly z.infer<typeof Job>[];
  readonly lineage: string;
  readonly head: number;
  readonly index: number;
  readonly at: number;
}

export type StoredClusters = Readonly<Record<'tail' | 'diverged' | 'disputed' | 'erasing', StoredCluster>>;

type Old = typeof index & typeof commands & typeof Fsm & typeof Internal & typeof File & typeof Testing;
type OldNode = Awaited<ReturnType<Recorder['open']>>;

const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await sleep(20);
}

class Recorder implements Disposable {
  readonly cluster;
  readonly root = mkdtempSync(join(tmpdir(), 'memoir-golden-'));
  readonly folders: Record<string, StoredFolder> = {};
  isErasing = false;
  readonly #old: Old;
  readonly #entries = new Map<number, StoredLog['entries'][number]>();
  #snapshot: string | undefined;
  #compacted = 0;
  #listener!: Fsm.ConsensusListener;

  constructor(old: Old) {
    this.#old = old;
    this.cluster = old.localCluster();
  }

  async open(id: string, settings: Settings = {}, options: object = {}) {
    const start: Fsm.ConsensusPlan['start'] = (listener) => {
      this.#listener = listener;
      return this.cluster.member(id).start({
        ...listener,
        apply: (given) => {
          for (const one of given) this.#entries.set(one.index, { ...one, data: toText(one.data) });
          return listener.apply(given);
        },
        restore: (bytes) => {
          if (!this.isErasing) return listener.restore(bytes);
          this.copyFolder(id, `${id} before the snapshot`);
          this.#snapshot = toText(bytes as Uint8Array);
          this.#entries.clear();
          return listener.restore(bytes);
        },
      });
    };
    const log = this.#old.fileLog({ dir: join(this.root, id) });
    return this.#old.openNode({ ...program(settings, this.#old), ...options, consensus: { start }, log, onError() {} });
  }

  /** Replaces the entries so far by a snapshot of the node that was opened last. */
  async compact(): Promise<void> {
    const snapshot = await this.#listener.snapshot();
    this.#snapshot = toText(Buffer.concat(await Array.fromAsync(snapshot.persist())));
    snapshot.release();
    this.#compacted = snapshot.index;
  }

  copyFolder(id: string, name = id): void {
    const dir = join(this.root, id);
    const files = readdirSync(dir, { recursive: true, withFileTypes: true })
      .filter((file) => file.isFile() && !file.name.startsWith('lock'))
      .map((file) => join(file.parentPath, file.name));
    this.folders[name] = Object.fromEntries(files.map((file) => [relative(dir, file), toText(readFileSync(file))]));
  }

  async finish(nodes: readonly OldNode[]): Promise<StoredCluster> {
    await sleep(1500);
    const { store, appliedIndex } = nodes.at(-1)!;
    const state = { jobs: [...store.now().jobs.scan()], lineage: store.lineage, head: store.head, index: appliedIndex };
    await Promise.all(nodes.map((node) => node.close()));
    for (const { consensus } of nodes) this.copyFolder(consensus.id);
    const entries = [...this.#entries.values()].filter((entry) => entry.index > this.#compacted);
    return { ...state, at: Date.now(), folders: this.folders, snapshot: this.#snapshot, entries };
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }
}

/** One release. After the snapshot and the folder `early`, it has a write set, a rejection and a recovery. */
async function tail(old: Old): Promise<StoredCluster> {
  using recorder = new Recorder(old);
  const deliver = (id: string): void => {
    if (id === 'unsent') throw new Error('the target is down');
  };
  const open = (options?: object) => recorder.open('a', { deliver }, { subscriptions: ['broker'], ...options });
  const first = await open();
  await first.run('add', 'early', { id: 'early' });
  await sleep(1000);
  await recorder.compact();
  await first.close();
  recorder.copyFolder('a', 'early');
  const halted = await open();
  await halted.undo((await halted.run('add', 'undone')).offset, { compensate() {} });
  await halted.run('recurse', null).catch(() => halted.close());
  const repaired = await open({ rejectEntries: /MEMOIR_REJECT_ENTRIES=(\S+)/.exec(halted.status().halted!)![1] });
  let isDone = false;
  repaired.store.changes({ name: 'broker', from: 1, events: ['Added'] }).subscribe(({ ack, events }) => {
    if (!isDone) ack();
    isDone ||= events.some(({ data }) => data.id === 'acknowledged');
  });
  await repaired.run('add', 'acknowledged');
  await sleep(2500);
  await repaired.close();
  recorder.cluster.append(old.recoveryEntry());
  const node = await open();
  await node.run('add', 'late', { id: 'late' });
  await node.run('add', 'unsent');
  return await recorder.finish([node]);
}

/** Three members whose command writes these names. They have recorded a verdict on the first one. */
async function differing(old: Old, names: readonly string[], verdict: string): Promise<StoredCluster> {
  using recorder = new Recorder(old);
  const nodes: OldNode[] = [];
  for (const [i, name] of names.entries()) nodes.push(await recorder.open('abc'[i]!, { name }));
  const isListed = (agreement: string) => () =>
    nodes.every((node) => Reflect.get(node.status().members[0] ?? {}, 'agreement') === agreement);
  await until(isListed('agrees'));
  await nodes
    .at(-1)!
    .run('add', 'first')
    .catch(() => undefined);
  await until(isListed(verdict));
  return await recorder.finish(nodes);
}

/** The log is the snapshot of an erasure, and `b before the snapshot` has prepared its history. */
async function erasing(old: Old): Promise<StoredCluster> {
  using recorder = new Recorder(old);
  const nodes = [await recorder.open('a', { name: 'secret' }), await recorder.open('b', { name: 'secret' })];
  await nodes[0]!.run('add', 'first');
  recorder.isErasing = true;
  await nodes[0]!.erase({ table: 'jobs', key: 'first' }, { fields: { name: 'erased' } });
  return await recorder.finish(nodes);
}

async function write(dir: string, checkout: string): Promise<void> {
  const load = (name: string): Promise<unknown> => import(join(checkout, 'dist', `${name}.js`));
  const modules = await Promise.all(['index', 'commands', 'fsm', 'internal', 'log-file', 'testing'].map(load));
  const old = Object.assign({}, ...modules) as Old;
  const clusters: StoredClusters = {
    tail: await tail(old),
    diverged: await differing(old, ['wrong', 'right', 'right'], 'diverged'),
    disputed: await differing(old, ['one', 'two', 'three'], 'disputed'),
    erasing: await erasing(old),
  };
  writeFileSync(join(dir, 'clusters-1f6edc7.json.gz'), gzipSync(JSON.stringify(clusters)));
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!, process.argv[3]!);
