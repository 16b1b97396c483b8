import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { readIndexes, tasksTable, watched } from '../../tasks/store.js';
import type { Fsync, Peer } from '../peer.js';

/** memoir with a strict codec, two unique keys, history, a subscriber of `changes` and a live query. */
export async function memoirPeer(dir: string, fsync: Fsync): Promise<Peer> {
  const store = await openStore({
    tables: { tasks: tasksTable() },
    log: fileLog({ dir, fsync }),
    onError: (error: unknown) => {
      throw error;
    },
  });
  const checkNotified = watched(store);
  return {
    async commit(row) {
      await store.transact((tx) => void tx.tasks.insert(row));
    },
    finish: () => readIndexes(store),
    scan(each) {
      for (const row of store.now().tasks.scan()) each(row);
    },
    async close() {
      checkNotified();
      await store.close();
    },
  };
}
