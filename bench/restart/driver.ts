import { SQLITE } from '../harness/peer-titles.js';
import { sqlite } from './adapters/better-sqlite3.js';
import { openLines } from './adapters/json-lines.js';
import { memoir } from './adapters/memoir.js';
import { JSON_LINES, OPENINGS, type RestartOrder } from './cases.js';

const order = JSON.parse(process.argv[2]!) as RestartOrder;
const peer = order.peer === SQLITE ? sqlite : memoir;
if (order.part === 'write') {
  await peer.write(order);
  process.kill(process.pid, 'SIGKILL');
} else {
  const open = () => (order.peer === JSON_LINES ? openLines(order) : peer.open(order));
  console.log(JSON.stringify(await (order.part in OPENINGS ? open() : peer.replay(order))));
  process.exit(0);
}
