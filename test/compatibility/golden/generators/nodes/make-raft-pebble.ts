/** Writes `raft-pebble-1`. Build raftd, and run this file with tsx and the path of a new folder. */
import { setTimeout as sleep } from 'node:timers/promises';

import { hashicorpRaft } from '../../../../../src/entries/raft.js';

const dir = process.argv[2]!;

/** Starts a sole member, whose state is the text of its entries, and waits until it leads. */
async function start() {
  const ignore = () => Promise.resolve();
  async function* persist() {
    yield await Promise.resolve(Buffer.from(JSON.stringify(['in the snapshot'])));
  }
  const raft = await hashicorpRaft({ id: 'a', dir, address: '127.0.0.1:7419', bootstrap: true, electionMs: 100 }).start(
    {
      apply: ignore,
      restore: ignore,
      snapshot: () => Promise.resolve({ index: 0, term: 0, persist, release() {} }),
      respond: (request) => Promise.resolve(request),
      onLeader() {},
      onFailure: console.error,
    },
  );
  while ((await raft.status()).state !== 'Leader') await sleep(20);
  return raft;
}

const first = await start();
await first.compact(await first.propose(Buffer.from('in the snapshot')));
await first.propose(Buffer.from('in a table'));
await first.close();
// Pebble moves its journal into a table when it opens.
const second = await start();
await second.propose(Buffer.from('in the journal'));
await second.close();
