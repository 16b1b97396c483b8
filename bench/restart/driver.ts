import { EMMETT, SQLITE, UPSERTS } from '../harness/peer-titles.js';
import { sqlite } from './adapters/better-sqlite3.js';
import { openLines } from './adapters/json-lines.js';
import { memoir } from './adapters/memoir.js';
import { replayEmmett, replayUpserts, writeEmmettEvents } from './adapters/read-models.js';
import { JSON_LINES, OPENINGS, type RestartOrder, type Result } from './cases.js';

const order = JSON.parse(process.argv[2]!) as RestartOrder;
const peer = order.peer === SQLITE ? sqlite : memoir;

function measure(): Result | Promise<Result> {
  if (order.peer === JSON_LINES) return openLines(order);
  if (order.peer === UPSERTS) return replayUpserts();
  if (order.peer === EMMETT) return replayEmmett(order);
  return order.part in OPENINGS ? peer.open(order) : peer.replay(order);
}

if (order.part === 'write') {
  await (order.peer === EMMETT ? writeEmmettEvents(order) : peer.write(order));
  process.kill(process.pid, 'SIGKILL');
} else {
  console.log(JSON.stringify(await measure()));
  process.exit(0);
}
