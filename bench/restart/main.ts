// Measures only the opening, in the default mode and as a ratio to JSON lines. It needs no other store.
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { Figures } from '../harness/figures.js';
import { build, RESULTS } from '../harness/launch.js';
import { wholeOf } from '../peers/options.js';
import { FULL, JSON_LINES, SMOKE } from './cases.js';
import { measureOpenings, ratioTable, write } from './group.js';

const PEER = 'memoir-default';

const { values } = parseArgs({
  options: { rounds: { type: 'string' }, dir: { type: 'string' }, smoke: { type: 'boolean', default: false } },
});
const sizes = { ...(values.smoke ? SMOKE : FULL), events: 0 };
const rounds = wholeOf('rounds', values.rounds, values.smoke ? 1 : 3, 1);

build();
await inFolder(resolve(values.dir ?? RESULTS), () => {
  write(sizes, 'memoir');
  const samples = Array.from({ length: rounds }, (_, i) => measureOpenings(sizes, [PEER, JSON_LINES], i + 1));
  const figures = new Figures(samples.flat());
  console.log(ratioTable(figures, PEER));
  console.log(`\nThe kill comes ${figures.median('updates')} updates after the snapshot.`);
});
