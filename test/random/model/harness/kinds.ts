// The kinds of store. Each has one that the program writes to, and one that it reads from; in some they are the same.
import * as t from 'io-ts';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, openReplica, openStore, readSnapshot } from '../../../../src/entries/index.js';
import { fileLog, type FileLogPlan } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import type { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { expectMatch } from './match.js';
import { attempt, Refusal } from './outcome.js';
import type { Committed, Store, Tables, Tx } from './store-types.js';
import type { Tenants } from './tenants.js';

/** What the stores of a program are opened with. */
export interface Site {
  /** Returns new objects each time, with the same content. */
  options(): Record<string, unknown>;
  logOptions(): object;
  now(): number;
  /** An empty folder, the same in all calls. */
  dir(): string;
  readonly medium: BlockMedium;
  readonly tenants: Tenants;
}

export interface Deployment {
  /** The first one is written to, the last one is read from. */
  readonly stores: Store[];
  /** Of a state machine: its own command, and the entries since it was opened or restored. */
  readonly replicated?: { readonly commands: object; readonly entries: readonly object[] };
  transact(body: (tx: Tx) => unknown, options: object): Committed | Promise<Committed>;
  /** What `serve` gets for a store, and the options that it needs for commands. */
  served(store: Store): { readonly served: object; readonly propose?: (data: Uint8Array) => unknown };
  fireTimers(): Promise<unknown>;
  snapshot(): Promise<Uint8Array>;
  restore(snapshot: Uint8Array): Promise<void>;
  close(isHandover?: boolean): Promise<void>;
}

/** @param snapshot the state to begin with, for kinds without a log */
type Open = (site: Site, snapshot?: Uint8Array) => Promise<Deployment>;

export function deploymentOf(...opened: readonly unknown[]): Deployment {
  const stores = opened.slice() as Store[];
  return {
    stores,
    transact: (body, options) => stores[0]!.transact(body, options),
    served: (store) => ({ served: store }),
    fireTimers: () => stores[0]!.fireTimers(),
    snapshot: () => stores[0]!.snapshot().toBytes(),
    restore: (snapshot) => stores[0]!.restore(snapshot, { undoErasures: true }),
    async close(handover) {
      for (const store of stores.toReversed()) await store.close({ handover });
    },
  };
}

const inMemory: Open = async (site, bytes) => {
  const snapshot = bytes && (await readSnapshot(bytes));
  const store = createStore(Object.assign(site.options(), snapshot && { snapshot }) as never);
  return {
    ...deploymentOf(store),
    restore: (other) => store.restore(other, { projections: 'build', undoErasures: true }),
  };
};

export function folderLog(site: Site, host: object = { disk: fastDisk }): FileLogPlan {
  return fileLog({ dir: site.dir(), fsync: 'never', segmentBytes: 1500, host, ...site.logOptions() });
}

function openFolder(site: Site, options: object, host?: object): Promise<unknown> {
  const log = folderLog(site, host);
  return openStore(Object.assign(options, { log }) as never);
}

/** Leaves out the options that only stores with transactions of their own have. */
function following(options: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(options).filter(([name]) => !['expiry', 'clockJumpMax', 'rebuild'].includes(name)),
  );
}

const withReader: Open = async (site) => {
  // On the usual disk, files stay long enough for the reader.
  const writer = await openFolder(site, site.options(), {});
  return deploymentOf(writer, await openFolder(site, { ...following(site.options()), readOnly: true }, {}));
};

const sharedBy =
  (writers: 'one' | 'many'): Open =>
  async (site) => {
    const open = (): Promise<unknown> => {
      // A busy machine must not look like a writer that has failed. With many writers, only effects wait for a
      // takeover: when a restored snapshot names a process that is gone.
      const options = { name: 'model', writers, takeoverMs: writers === 'one' ? 600_000 : 500, ...site.logOptions() };
      const log = sharedLog(() => Promise.resolve(site.medium.open()), options);
      return openStore({ retain: 'all', ...site.options(), log } as never);
    };
    return deploymentOf(await open(), await open());
  };

const withReplica: Open = async (site, snapshot) => {
  const source = await inMemory(site, snapshot);
  const [writer] = source.stores as [Store];
  const replica = openReplica(following(site.options()) as never);
  const follow = () =>
    writer.changes({ from: replica.store.head + 1, erasures: 'replicate' }).subscribe((batch) => replica.apply(batch));
  async function load() {
    // The writer may commit more batches than it keeps while the snapshot is written and loaded.
    const held = writer.follow({ from: writer.head + 1, hold: true });
    try {
      await replica.restore(await source.snapshot());
      return follow();
    } finally {
      await held.return!();
    }
  }
  let subscription = await load();
  return {
    ...deploymentOf(writer, replica.store),
    async restore(bytes) {
      subscription.unsubscribe();
      try {
        await source.restore(bytes);
        subscription = await load();
      } catch (error) {
        subscription = follow();
        throw error;
      }
    },
    async close() {
      await source.close();
      replica.close();
    },
  };
};

/** Two nodes, of which the second keeps next to no history. A command is the number of a body. */
const stateMachines: Open = async (site, snapshot) => {
  const bodies: ((tx: Tx) => unknown)[] = [];
  const run = commandOn({})(t.number, (tx, body) => bodies[body]!(tx as never) as never);
  const entries: object[] = [];
  const nodes = [{}, { keep: { batches: 2 } }].map((own) => {
    const { clock: _, ...options } = following(site.options());
    const commands = { ...(options['commands'] as object | undefined), run };
    return createFsm<Tables, { run: typeof run }>({ ...options, ...own, lineage: 'model', commands } as never);
  });
  const [leader] = nodes as [(typeof nodes)[0]];
  const restore = async (bytes: Uint8Array): Promise<void> => {
    for (const node of nodes) await node.restore(bytes);
    entries.length = 0;
  };
  if (snapshot !== undefined) await restore(snapshot);
  const propose = (data: Uint8Array) => {
    // Raft uses some indexes for itself.
    const entry = { index: leader.appliedIndex + 2, term: 1, data };
    entries.push(entry);
    const [answer, other] = nodes.map((node) => node.apply(entry));
    expectMatch('the answer of another node', other, answer);
    return answer!;
  };
  // A snapshot may be of other definitions.
  const setUp = (redefine: boolean): void => {
    for (const data of leader.setupEntries({ at: site.now(), redefine })) propose(data);
  };
  setUp(snapshot !== undefined);
  return {
    ...deploymentOf(...nodes.map((node) => node.store).toReversed()),
    replicated: { commands: { run }, entries },
    transact(body) {
      const answer = propose(leader.encode('run', bodies.push(body) - 1, { at: site.now() }));
      if (answer.status === 'accepted') return { offset: answer.offset, result: answer.value };
      throw new Refusal(answer.status === 'rejected' ? answer.code : answer.status);
    },
    served: (store) => ({ served: nodes.find((node) => (node.store as unknown) === store)!, propose }),
    fireTimers: () =>
      Promise.resolve(
        leader.timerEntries({ at: Math.max(site.now(), leader.store.lastBatch()?.at ?? 0) }).map(propose),
      ),
    async restore(bytes) {
      await restore(bytes);
      if (attempt(() => [...leader.setupEntries({ at: site.now() })]).code === 'SchemaIncompatible') setUp(true);
    },
    close: () => Promise.resolve(nodes.forEach((node) => node.close())),
  };
};

export const kinds = {
  memory: inMemory,
  file: async (site) => deploymentOf(await openFolder(site, site.options())),
  sync: async (site) => deploymentOf(await openFolder(site, { ...site.options(), sync: true })),
  'one of many': async ({ tenants }) => ({ ...deploymentOf(await tenants.hold()), close: () => tenants.release() }),
  'read-only': withReader,
  shared: sharedBy('one'),
  'many writers': sharedBy('many'),
  replica: withReplica,
  'state machine': stateMachines,
} satisfies Record<string, Open>;

export type KindName = keyof typeof kinds;

export const ALL_KINDS = Object.keys(kinds) as readonly KindName[];
export const IN_FILES: readonly KindName[] = ['file', 'sync', 'one of many', 'read-only'];
export const SHARED: readonly KindName[] = ['shared', 'many writers'];
export const ON_A_LOG: readonly KindName[] = [...IN_FILES, ...SHARED];
/** Kinds that have `transact` and all that goes with it, in place of commands. */
export const WRITABLE: readonly KindName[] = ['memory', 'replica', ...ON_A_LOG];
export const ERASABLE: readonly KindName[] = ['memory', 'replica', ...IN_FILES];
/** Kinds with a single store, whose definitions no other one has to follow. */
export const ALONE: readonly KindName[] = ['memory', 'file', 'sync', 'one of many'];
