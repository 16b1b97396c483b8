import { Stopwatch } from '../harness/measure.js';
import * as clients from './cases/clients.js';
import * as commands from './cases/commands.js';
import * as copies from './cases/copies.js';
import * as machines from './cases/machines.js';
import * as past from './cases/past.js';
import * as queries from './cases/queries.js';
import * as writes from './cases/writes.js';
import { GOALS, type BASELINES, type GROWTH } from './goals.js';
import { order, type Pair, type SideOf } from './side.js';

type Cases = Record<keyof typeof GROWTH, SideOf> & Record<keyof typeof BASELINES, Pair>;
const CASES: Cases = { ...clients, ...commands, ...copies, ...machines, ...past, ...queries, ...writes };

const { part, rows: n, repeats } = order;

/** After three repetitions, a case stops once they have taken this much processor time, in ms. */
const REPEATING_MS = 400;

/** Times both sides in turn, and keeps the least time of each, so that warming up does not count. */
async function compare(name: string): Promise<Record<string, number>> {
  const sides = CASES[name as keyof Cases];
  const subject = await (typeof sides === 'function' ? sides(10 * n) : sides[0](n));
  const baseline = await (typeof sides === 'function' ? sides(n) : sides[1](n));
  const least = { subject: Infinity, baseline: Infinity };
  const watch = new Stopwatch().start();
  for (let i = 0; i < repeats && (i < 3 || watch.stop() < REPEATING_MS); i++) {
    least.subject = Math.min(least.subject, await subject.measure());
    least.baseline = Math.min(least.baseline, await baseline.measure());
  }
  await subject.check?.();
  await baseline.check?.();
  return { [`${name}.subject`]: least.subject, [`${name}.baseline`]: least.baseline };
}

const figures = {};
for (const name of part === 'all' ? Object.keys(GOALS) : [part]) Object.assign(figures, await compare(name));
console.log(JSON.stringify({ figures }));
process.exit(0);
