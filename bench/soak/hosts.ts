// The program in memory, on a folder and as a node, each with the default options.
import { join } from 'node:path';

import { createStore, openStore, type DurableStore, type ReadableStore } from 'memoir';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

import { commands, definitions } from './program.js';

type Commands = typeof commands;
type Tables = typeof definitions.tables;
type Events = typeof definitions.events;
type Store = DurableStore<Tables, Events>;

export interface Place {
  readonly kind: 'memory' | 'folder' | 'raft';
  readonly dir: string;
  readonly raft?: { readonly id: string; readonly binary: string; readonly bootstrap: Record<string, string> };
}

export interface Host {
  readonly store: ReadableStore<Tables, Events> & Pick<Store, 'changes'>;
  run<N extends keyof Commands>(name: N, input: Parameters<Commands[N]['handler']>[1]): Promise<unknown>;
  /** Stores with a folder save their snapshots by themselves. */
  snapshot(): Promise<void>;
  erase(user: number): Promise<unknown>;
  close(): unknown;
}

export async function openHost(place: Place, onError: (error: unknown) => void): Promise<Host> {
  const options = { ...definitions, environment: 'soak', onError };
  const log = fileLog({ dir: join(place.dir, 'state') });
  if (place.raft !== undefined) {
    const { id, bootstrap } = place.raft;
    const consensus = hashicorpRaft({ ...place.raft, dir: join(place.dir, 'raft'), address: bootstrap[id]! });
    const node = await openNode({ ...options, commands, log, consensus });
    await node.waitForRelease();
    return {
      store: node.store,
      run: (name, input) => node.run(name, input as never, { timeoutMs: 120_000 }),
      snapshot: () => Promise.resolve(),
      erase: (user) =>
        node.run('removeUser', user).then(() => node.deleteHistory(node.status().appliedIndex, { timeoutMs: 300_000 })),
      close: () => node.close(),
    };
  }
  // Without `keep`, a store in memory would refuse writes once its log had filled the heap.
  const keep = { batches: 5000, bytes: 2 ** 22 };
  const store = place.kind === 'memory' ? createStore({ ...options, keep }) : await openStore({ ...options, log });
  return {
    store,
    run: async (name, input) =>
      (store as Store).transact((tx) => commands[name].handler(tx, input as never, {} as never)),
    async snapshot() {
      if (place.kind === 'memory') for await (const _ of store.snapshot().chunks());
    },
    erase: (key) => store.erase({ table: 'users', key }),
    close: () => store.close(),
  };
}
