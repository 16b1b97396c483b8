import { OPENINGS, PLAIN, SQLITE, type Peer, type RestartOrder } from './cases.js';

/** Imports only one peer, since SQLite may not be installed. */
async function importPeer(name: string): Promise<Peer> {
  if (name === PLAIN) return (await import('./adapters/plain.js')).plain;
  if (name === SQLITE) return (await import('./adapters/better-sqlite3.js')).sqlite;
  return (await import('./adapters/memoir.js')).memoir;
}

const order = JSON.parse(process.argv[2]!) as RestartOrder;
const peer = await importPeer(order.peer);
if (order.part === 'write') {
  await peer.write!(order);
  process.kill(process.pid, 'SIGKILL');
} else {
  console.log(JSON.stringify(await (order.part in OPENINGS ? peer.open(order) : peer.replay(order))));
  process.exit(0);
}
