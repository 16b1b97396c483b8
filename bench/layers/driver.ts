// Measures the processor time of one way of writing, in turns with the processes of the other ways. Each turn ends when
// every index has answered and the work in the background is done, such as the encoding of old batches.
import { waitForTurn } from '../harness/lockstep.js';
import { untilIdle } from '../harness/measure.js';
import { INDEXES } from './workload.js';
import { WRITERS, type WriterName, type WriterOptions } from './writers.js';

interface LayersOrder extends WriterOptions {
  readonly writer: WriterName;
  /** The timed turns, after two that warm up, and the transactions of each. */
  readonly turns: number;
  readonly writes: number;
}

const WARM_TURNS = 2;

const order = JSON.parse(process.argv[2]!) as LayersOrder;
const { turns, writes } = order;
const own = await WRITERS[order.writer](order);
let microseconds = 0;
for (let turn = 0; turn < WARM_TURNS + turns; turn++) {
  const write = own.prepare(Array.from({ length: writes }, (_, i) => turn * writes + i));
  waitForTurn('begin');
  const before = process.cpuUsage();
  await write();
  own.store.read(({ tasks }) => [tasks.first(), ...INDEXES.map((index) => tasks.first(index))]);
  await untilIdle();
  const { user, system } = process.cpuUsage(before);
  if (turn >= WARM_TURNS) microseconds += user + system;
  waitForTurn('end');
}
const sum = own.store.read(({ tasks }) => [...tasks.scan()].reduce((total, { priority }) => total + priority, 0));
console.log(JSON.stringify({ figures: { microseconds: microseconds / (turns * writes), sum } }));
process.exit(0);
