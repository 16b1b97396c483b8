import { join } from 'node:path';

import { S3Server } from '../../test/support/databases/s3-server.js';
import { FOLDER } from '../durable/places.js';
import type { Figures } from '../harness/figures.js';
import type { Sample } from '../harness/launch.js';
import { digits, table } from '../harness/markdown.js';
import { median } from '../peers/statistics.js';
import { checkBackup, measureRounds, uploadHistory } from './measure-backup.js';
import { openWorkload } from './workload.js';

/** Measures only the loss window of one store, on a new server. Call it within `inFolder`. */
export async function measureLossWindow(history: number, seconds: number, round: number): Promise<Sample> {
  const s3 = await S3Server.start();
  await using _running = { [Symbol.asyncDispose]: () => s3.stop() };
  await using workload = await openWorkload(join(process.env[FOLDER]!, `backup-${round}`), history);
  await uploadHistory(s3, workload);
  const { windows } = await measureRounds(s3, workload, seconds);
  await checkBackup(s3, workload);
  return { order: { part: 'lossWindow', rows: history, heap: 0, seconds }, round, figures: {}, series: { windows } };
}

/** Returns the table as Markdown. */
export function report(figures: Figures): string {
  const windows = figures.series(figures.find('lossWindow')!, 'windows');
  return table(
    ['loss window between merges', 'seconds'],
    [
      [`median of ${windows.length}`, digits(median(windows))],
      ['longest', digits(Math.max(...windows))],
    ],
  );
}
