// `npm run bench -- freezing [--rounds 3] [--smoke]` prints the cost of the option `freezeRows` as Markdown.
import { parseArgs } from 'node:util';

import { Figures } from '../harness/figures.js';
import { build, type Sample } from '../harness/launch.js';
import { wholeOf } from '../peers/options.js';
import { freezing } from './group.js';

const { values } = parseArgs({ options: { rounds: { type: 'string' }, smoke: { type: 'boolean', default: false } } });
const rounds = wholeOf('rounds', values.rounds, values.smoke ? 1 : 3, 1);

build();
const samples: Sample[] = [];
for (let round = 1; round <= rounds; round++) samples.push(...(await freezing.measure(round, values.smoke)));
console.log(freezing.report(new Figures(samples)));
