import { parseArgs } from 'node:util';

import { withDatabase } from '../cluster/database.js';
import { inFolder } from '../durable/folder.js';
import { print } from '../harness/figures.js';
import { build, RESULTS, run } from '../harness/launch.js';
import { jobsOn, POSTGRES_URL } from './jobs.js';
import { report } from './report.js';

const USAGE = `npm run bench -- stores [options]
  --quick              a tenth of the 100,000 stores, and of the 2,000 open ones
  --only a,b           some of load, costs, commits, waking, estimate
  --logs a,b           some of folders, postgres
  --heap 768           --max-old-space-size under load, in MiB
  --smoke              small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { only: text, logs: text, heap: text, quick: flag, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke, quick, only, heap = 768 } = values;
  const logs = (['postgres', 'folders'] as const).filter((log) => values.logs?.split(',').includes(log) ?? true);
  const jobs = logs
    .flatMap((log) => jobsOn(log, smoke ? 0.002 : quick ? 0.1 : 1, Number(heap)))
    .filter(({ part }) => only?.split(',').includes(part) ?? true)
    // Last, so that the other results are saved if the heap is too small.
    .toSorted((a, b) => Number(a.part === 'load') - Number(b.part === 'load'))
    .map((job) => ({ ...job, rounds: 1 }));
  build();
  const measure = () => inFolder(RESULTS, () => print(run('stores', jobs, smoke), report));
  if (logs.includes('postgres')) {
    await withDatabase('postgres', false, ([url]) => {
      process.env[POSTGRES_URL] = url;
      return measure();
    });
  } else await measure();
}
