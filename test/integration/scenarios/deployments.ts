import { randomUUID } from 'node:crypto';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { createStore, openStore, readSnapshot } from 'memoir';
import { openNode, type ConsensusPlan } from 'memoir/fsm';
import { etcdLog } from 'memoir/log/etcd';
import { fileLog } from 'memoir/log/file';
import { jetstreamLog } from 'memoir/log/jetstream';
import { postgresLog } from 'memoir/log/postgres';
import { hashicorpRaft } from 'memoir/raft';
import { openStores, type StoreLogs } from 'memoir/stores';
import { localCluster } from 'memoir/testing';
import { expect } from 'vitest';

import { memoir } from '../../../cli/test/support/memoir.js';
import { DatabaseCluster, freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { whenWritten } from '../../support/state-machines/written-folder.js';
import { runServed, type Deployment, type Release, type ShopStore } from './site.js';

export type OnError = (error: unknown) => void;

/** A small window, so that the past comes from the log, as it does in an old store. */
const WINDOW = { keep: { batches: 2 }, retain: 'all' } as const;

const definitionsOf = ({ commands: _commands, ...definitions }: Release) => definitions;

async function commandLine(...args: readonly string[]): Promise<void> {
  expect(await memoir(...args)).toMatchObject({ code: 0, err: '' });
}

/** A store without a log. A snapshot carries its state to the next release, and serves as its backup. */
export function inMemory(onError: OnError): Deployment {
  let release: Release;
  let store: ShopStore | undefined;
  let backup: Uint8Array;
  return {
    stores: () => [store!],
    run: (name, input) => runServed(store!, release, name, input),
    async deploy(next) {
      const state = store && { snapshot: await readSnapshot(await store.snapshot().toBytes()) };
      const created = createStore({ ...definitionsOf(next), ...state, onError });
      await store?.close();
      store = created as unknown as ShopStore;
      release = next;
    },
    backUp: async () => void (backup = await store!.snapshot().toBytes()),
    restore: () => store!.restore(backup),
    close: async () => store?.close(),
  };
}

/** A log, and the arguments that name it in the command line. */
interface Place {
  readonly log: ReturnType<typeof fileLog | typeof postgresLog>;
  readonly args: readonly string[];
}

function onLog(onError: OnError, emptyPlace: () => Place, isYoung = false): Deployment {
  const backup = join(testFolder(), 'backup');
  let place = emptyPlace();
  let release: Release;
  let store: ShopStore | undefined;
  async function deploy(next: Release): Promise<void> {
    await store?.close();
    store = await openStore({ ...definitionsOf(next), ...(!isYoung && WINDOW), log: place.log, onError });
    release = next;
  }
  return {
    stores: () => [store!],
    run: (name, input) => runServed(store!, release, name, input),
    deploy,
    backUp: () => commandLine('backup', ...place.args, backup),
    async restore() {
      place = emptyPlace();
      await commandLine('restore', backup, ...place.args);
      await deploy(release);
    },
    close: async () => store?.close(),
  };
}

/** @param isYoung true for the default window, which has all batches of a scenario */
export function onFolder(onError: OnError, root = testFolder(), isYoung = false): Deployment {
  const emptyPlace = () => {
    const dir = join(root, randomUUID());
    return { log: fileLog({ dir }), args: [dir] };
  };
  return onLog(onError, emptyPlace, isYoung);
}

export function onPostgres(onError: OnError, connectionString: string, isYoung = false): Deployment {
  const emptyPlace = () => {
    const name = randomUUID();
    return { log: postgresLog({ connectionString, name }), args: [connectionString, '--log', name] };
  };
  return onLog(onError, emptyPlace, isYoung);
}

/** A server of its own. The command line does not reach these logs, so a backup is a copy of the server's folder. */
export async function onServer(onError: OnError, kind: 'etcd' | 'nats'): Promise<Deployment> {
  const server = await DatabaseCluster.start(kind, { nodes: 1 });
  const data = join(server.dir, 'node0');
  const backup = join(server.dir, 'backup');
  const log =
    kind === 'etcd'
      ? etcdLog({ endpoints: server.urls, name: 'shop' })
      : jetstreamLog({ servers: server.urls, name: 'shop', replicas: 1 });
  const program = onLog(onError, () => ({ log, args: [] }));
  let release: Release;
  async function copyWhileStopped(from: string, to: string): Promise<void> {
    await program.close();
    await server.kill(0);
    rmSync(to, { recursive: true, force: true });
    cpSync(from, to, { recursive: true });
    await server.restart(0);
    await program.deploy(release);
  }
  return {
    ...program,
    async deploy(next) {
      await program.deploy(next);
      release = next;
    },
    backUp: () => copyWhileStopped(data, backup),
    restore: () => copyWhileStopped(backup, data),
    async close() {
      try {
        await program.close();
      } finally {
        await server.stop();
      }
    },
  };
}

export function inTenant(onError: OnError, logs: StoreLogs): Deployment {
  const backup = join(testFolder(), 'backup');
  const open = (next: Release) => openStores({ ...definitionsOf(next), ...WINDOW, logs, onError });
  let release: Release;
  let tenants: Awaited<ReturnType<typeof open>> | undefined;
  let held: { readonly store: ShopStore; release(): void } | undefined;
  async function close(): Promise<void> {
    held?.release();
    await tenants?.close();
  }
  return {
    stores: () => [held!.store],
    run: (name, input) => runServed(held!.store, release, name, input),
    async deploy(next) {
      await close();
      tenants = await open(next);
      held = await tenants.hold('acme', { create: true });
      release = next;
    },
    backUp: async () => void (await tenants!.export('acme', backup)),
    async restore() {
      held!.release();
      await tenants!.import('acme', backup, { replace: true });
      held = await tenants!.hold('acme');
    },
    close,
  };
}

const NODE_IDS = ['a', 'b', 'c'];

type ConsensusOf = (id: string) => ConsensusPlan;

export function localConsensus(): ConsensusOf {
  const cluster = localCluster();
  return (id) => cluster.member(id);
}

export async function realRaft(): Promise<ConsensusOf> {
  const root = testFolder();
  const ports = await freePorts(NODE_IDS.length);
  const bootstrap = Object.fromEntries(NODE_IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  return (id) => hashicorpRaft({ id, dir: join(root, id), address: bootstrap[id]!, bootstrap, onLog: () => undefined });
}

/** Three nodes with folders. Each deploy is a numbered release that goes node by node. */
export function onCluster(onError: OnError, consensusOf: ConsensusOf, root = testFolder()): Deployment {
  const backup = join(root, 'backup');
  let active: (Release & { readonly release: number }) | undefined;
  const open = (id: string, release: Release) =>
    openNode({
      ...release,
      ...WINDOW,
      consensus: consensusOf(id),
      log: fileLog({ dir: join(root, id) }),
      onError,
    });
  const nodes = new Map<string, Awaited<ReturnType<typeof open>>>();
  const all = () => [...nodes.values()];
  const first = () => all()[0]!;
  const leader = () => nodes.get(first().status().leader!) ?? first();
  const catchUp = () => Promise.all(all().map((node) => node.read(() => undefined)));

  async function restart(id: string, release: Release): Promise<void> {
    await nodes.get(id)?.close();
    nodes.delete(id);
    nodes.set(id, await open(id, release));
  }

  return {
    stores: () => [...new Set([leader(), ...all()])].map(withMethodsOfNode),
    served: all,
    run: (name, input) => runServed(first() as never, active!, name, input).then(catchUp),
    async deploy(next) {
      const release = { ...next, release: (active?.release ?? 0) + 1, subscriptions: ['broker'], record: true };
      for (const id of NODE_IDS) await restart(id, release);
      await Promise.all(all().map((node) => node['rebuild' in next ? 'waitForRelease' : 'waitForRebuilds']()));
      active = release;
    },
    async backUp() {
      await whenWritten(nodes.get('a')!, join(root, 'a'));
      await commandLine('backup', join(root, 'a'), backup);
    },
    async restore() {
      await leader().restore(fileLog({ dir: backup }));
      await catchUp();
    },
    close: async () => void (await Promise.all(all().map((node) => node.close()))),
  };
}

/** A cluster has these methods on its node. A single store has them itself, and scenarios call them there. */
const NODE_METHODS = ['undo', 'merge', 'erase', 'waitForRebuilds'];

function withMethodsOfNode(node: { readonly store: object }): ShopStore {
  const get = (store: object, name: string | symbol): unknown => {
    const owner = NODE_METHODS.includes(name as string) ? node : store;
    const value: unknown = Reflect.get(owner, name);
    return typeof value === 'function' ? value.bind(owner) : value;
  };
  return new Proxy(node.store, { get }) as ShopStore;
}
