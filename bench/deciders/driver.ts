import { freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { EMMETT } from '../harness/peer-titles.js';
import { LENGTHS, type Paid, type Peer } from './account.js';
import { emmettPeer, memoirPeer } from './peers.js';

/** The events that are appended together. */
const CHUNK = 500;
const PAID: Paid = { type: 'Paid', data: { cents: 1 } };

let streams = 0;

/** Fills a new stream, and runs its first command. */
async function newStream(peer: Peer, length: number): Promise<string> {
  const stream = `account-${++streams}`;
  for (let left = length - 1; left > 0; left -= CHUNK)
    await peer.append(
      stream,
      Array.from({ length: Math.min(CHUNK, left) }, () => PAID),
    );
  await peer.pay(stream, 1);
  return stream;
}

/** Commands per second, in a pass that follows one to warm up. @param ms the time of the commands of a pass */
async function rate(peer: Peer, length: number, ms: number): Promise<number> {
  const lengthMax = length + Math.max(10, length / 10);
  let stream = '';
  let balance = lengthMax;
  let perSecond = 0;
  for (const passMs of [ms / 2, ms]) {
    let commands = 0;
    let spent = 0;
    while (spent < passMs) {
      if (balance === lengthMax) {
        stream = await newStream(peer, length);
        balance = length;
      }
      const begin = performance.now();
      const state = await peer.pay(stream, 1);
      spent += performance.now() - begin;
      commands++;
      if (state.balance !== ++balance) throw new Error(`${stream} has ${state.balance} cents instead of ${balance}`);
    }
    perSecond = (1000 * commands) / spent;
  }
  return perSecond;
}

const order = JSON.parse(process.argv[2]!) as Order & { readonly peer: string; readonly ms: number };
const figures: Record<string, number> = {};
for (const length of LENGTHS.filter((one) => one <= order.rows)) {
  const dir = order.part === 'disk' ? freshFolder() : undefined;
  const peer = await (order.peer === EMMETT ? emmettPeer(dir) : memoirPeer(dir));
  figures[length] = await rate(peer, length, order.ms);
}
console.log(JSON.stringify({ figures }));
process.exit(0);
