import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { build, rotated, run } from '../harness/launch.js';
import { listOf, wholeOf } from '../peers/options.js';
import { prepareGo } from './prepare.js';
import { report } from './report.js';

const USAGE = `npm run bench -- fsm [options]
  --rows 100000       entries that create a row, and entries that change one
  --rounds 9          rounds per case
  --peers 'a;b'       some of: memoir; memoir, default mode; memoir, Avro; memoir, unhashed;
                      memoir, folder; memoir, node; go-memdb
  --only apply        some of apply, snapshot, raft
  --smoke             small sizes: only checks that everything runs`;

const PEERS = [
  'memoir',
  'memoir, default mode',
  'memoir, Avro',
  'memoir, unhashed',
  'memoir, folder',
  'memoir, node',
  'go-memdb',
];
const PARTS = ['apply', 'snapshot', 'raft'];

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { rows: text, rounds: text, peers: text, only: text, smoke: flag, help: flag },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const peers = values.peers?.split(';') ?? PEERS;
  const only = listOf(values.only, PARTS, PARTS);
  const rows = wholeOf('rows', values.rows, smoke ? 2000 : 100_000, 100);
  const base = {
    rows,
    rounds: wholeOf('rounds', values.rounds, smoke ? 1 : 9, 1),
    heap: Math.max(2048, Math.ceil(rows / 150)),
  };
  const groupOf = (part: string, group: number) => peers.map((peer) => ({ ...base, part, peer, group }));
  const groups = [groupOf('apply', 1), groupOf('apply', 64), groupOf('snapshot', 64), groupOf('raft', 64)].filter(
    ([first]) => first !== undefined && only.includes(first.part),
  );
  const versions = peers.includes('go-memdb') || only.includes('raft') ? prepareGo() : {};
  build();
  print(
    run('fsm', groups.flat(), smoke, {
      inTurn: (_, round) => groups.flatMap((jobs) => rotated(jobs, round)),
      versions,
    }),
    report,
  );
}
