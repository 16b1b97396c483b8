import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { originOf, type Sample } from '../harness/launch.js';
import { withDatabase } from './database.js';
import { report } from './report.js';
import { measureTransfers } from './transfers.js';
import { measureWriters } from './writers.js';

const USAGE = `npm run bench -- cluster [options]
  --engines etcd,postgres    the databases, on this machine: three nodes of etcd or jetstream, or postgres; default: all
  --parts writers,transfers  one, two and three processes that write; for PostgreSQL, transfers beside an UPDATE
  --synced                   JetStream syncs each message; needs nats-server 2.10 or later
  --clients 60,1000          transactions in flight, spread over the writers
  --rounds 3                 rounds; the median is printed
  --seconds 3                duration of each measurement
  --warmup 3                 seconds of load before it; for transfers, fewer if the rate is steady
  --smoke                    a short run that only checks that everything works`;

const { values } = parseArgs({
  options: {
    engines: { type: 'string', default: 'etcd,jetstream,postgres' },
    parts: { type: 'string', default: 'writers,transfers' },
    clients: { type: 'string', default: '60,1000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    warmup: { type: 'string', default: '3' },
    synced: { type: 'boolean', default: false },
    smoke: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}
const rounds = values.smoke ? 1 : Number(values.rounds);
const seconds = values.smoke ? 0.5 : Number(values.seconds);
const warmup = values.smoke ? 0 : Number(values.warmup);
const clientCounts = values.smoke ? [60] : values.clients.split(',').map(Number);
const parts = values.parts.split(',');

const samples: Sample[] = [];

async function measure(engine: string, urls: readonly string[], clients: number): Promise<void> {
  const load = { clients, warmup, seconds };
  for (let round = 1; round <= rounds && parts.includes('writers'); round++)
    for (const writing of [1, 2, 3]) samples.push(await measureWriters({ ...load, engine, urls }, writing, round));
  if (parts.includes('transfers') && engine === 'postgres')
    samples.push(...(await measureTransfers({ ...load, rounds, url: urls[0]! })));
}

for (const engine of values.engines.split(',')) {
  await withDatabase(engine, values.synced, async (urls) => {
    for (const clients of clientCounts) await measure(engine, urls, clients);
  });
}
print({ bench: 'cluster', smoke: values.smoke, ...originOf({}), samples }, report);
