import type { Order } from '../harness/launch.js';
import { waitForTurn } from '../harness/lockstep.js';
import { collect, type Measured } from '../harness/measure.js';
import { SQLITE } from '../harness/peer-titles.js';
import { PASSES_MAX, warmUp } from '../harness/warm-up.js';
import type { Row } from '../peers/rows.js';
import { rowOf } from '../tasks/rows.js';
import { sqlitePeer } from './adapters/better-sqlite3.js';
import { memoirPeer } from './adapters/memoir.js';
import { checkRows } from './check.js';
import { freshFolder } from './folder.js';
import type { Fsync, Peer } from './peer.js';

interface DurableOrder extends Order {
  readonly peer: string;
  readonly writers: number;
  /** Duration of the commits. */
  readonly seconds: number;
}

/** The peers take this many turns. */
const SLICES = 5;
/** Keeps the warm-up stores reachable: V8 discards compiled code when the last object of a class is collected. */
const warmedUp: unknown[] = [];

/**
 * Commits the rows from index `from` on, one by one in `writers` concurrent loops, until all are written or time is up.
 * Returns the index of the next row.
 */
async function commit(peer: Peer, rows: readonly Row[], writers: number, ms: number, from = 0): Promise<number> {
  const end = performance.now() + ms;
  let next = from;
  const write = async () => {
    while (next < rows.length && performance.now() < end) await peer.commit(rows[next++]!);
  };
  await Promise.all(Array.from({ length: writers }, write));
  return next;
}

/** Commits until the rate is steady, for at most `seconds`. */
function warmCommits(peer: Peer, rows: readonly Row[], writers: number, seconds: number): Promise<void> {
  let next = 0;
  return warmUp(async () => {
    const share = rows.slice(next, next + Math.floor(rows.length / PASSES_MAX));
    const begin = performance.now();
    const done = await commit(peer, share, writers, (seconds * 1000) / PASSES_MAX);
    peer.finish?.();
    next += done;
    return { commit: (performance.now() - begin) / done };
  }, seconds);
}

async function commits({ peer, writers, seconds, rows }: DurableOrder): Promise<Measured> {
  const open = (dir: string, fsync: Fsync) =>
    peer === SQLITE ? sqlitePeer(dir, fsync, writers) : memoirPeer(dir, fsync);
  const all = Array.from({ length: rows }, (_, i) => rowOf(i));
  // Alone, or it would get too few commits done.
  waitForTurn('warm-up');
  // Twice, since V8 compiles some functions again when a program opens its second store.
  for (const sync of ['never', 'always'] as const) {
    const warm = await open(freshFolder(), sync);
    await warmCommits(warm, all, writers, seconds);
    await warm.close();
    warmedUp.push(warm);
  }
  waitForTurn('warm-up');
  const dir = freshFolder();
  const store = await open(dir, 'always');
  collect();
  let [done, ms] = [0, 0];
  for (let slice = 0; slice < SLICES; slice++) {
    waitForTurn('commits');
    const begin = performance.now();
    done = await commit(store, all, writers, (seconds * 1000) / SLICES, done);
    store.finish?.();
    ms += performance.now() - begin;
    waitForTurn('commits');
  }
  await store.close();
  const reopened = await open(dir, 'always');
  checkRows(reopened, done);
  await reopened.close();
  return { figures: { perSecond: (1000 * done) / ms } };
}

console.log(JSON.stringify(await commits(JSON.parse(process.argv[2]!) as DurableOrder)));
process.exit(0);
