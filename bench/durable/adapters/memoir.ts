import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import type { Mode } from '../../harness/mode.js';
import { readIndexes, tasksTable, watched, type TaskStore } from '../../scale/tasks.js';
import type { Row } from '../../peers/rows.js';
import type { Fsync, Peer, PeerKind } from '../peer.js';

/** memoir with a strict codec, two unique keys, history, a subscriber of `changes` and a live query. */
export const memoir = inMode('memoir', 'production');
export const memoirDefault = inMode('memoir-default', 'development');

function inMode(name: string, mode: Mode): PeerKind {
  return {
    name,
    async open(dir, fsync) {
      const store = await openStore({ ...optionsOf(dir, fsync), mode });
      return new MemoirPeer(store, async (row) => {
        await store.transact((tx) => {
          tx.tasks.insert(row);
        });
      });
    },
  };
}

/** In production mode, with transactions that return when they are synced. */
export const memoirSync: PeerKind = {
  name: 'memoir-sync',
  async open(dir, fsync) {
    const store = await openStore({ ...optionsOf(dir, fsync), sync: true });
    return new MemoirPeer(store, (row) => {
      store.transact((tx) => {
        tx.tasks.insert(row);
      });
    });
  },
};

function optionsOf(dir: string, fsync: Fsync) {
  return {
    tables: { tasks: tasksTable() },
    mode: 'production',
    log: fileLog({ dir, fsync }),
    onError: (error: unknown) => {
      throw error;
    },
  } as const;
}

type Store = Pick<TaskStore, 'head' | 'changes' | 'live' | 'read'> & {
  saveSnapshot(): Promise<number>;
  close(): Promise<void>;
};

class MemoirPeer implements Peer {
  readonly #store: Store;
  readonly #check: () => void;

  constructor(
    store: Store,
    readonly commit: Peer['commit'],
  ) {
    this.#store = store;
    this.#check = watched(store);
  }

  finish(): void {
    readIndexes(this.#store);
  }

  scan(each: (row: Row) => void): void {
    this.#store.read((db) => {
      for (const row of db.tasks.scan()) each(row);
    });
  }

  saveSnapshot(): Promise<number> {
    return this.#store.saveSnapshot();
  }

  async close(): Promise<void> {
    this.#check();
    await this.#store.close();
  }
}
