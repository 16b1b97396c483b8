import { expect, it } from 'vitest';

import { Cluster } from '../../../package/cluster/cluster.js';
import type { Version } from '../../../package/cluster/node-process.js';
import { Writers } from '../../../package/cluster/writers.js';

const OLD: Version = { memoir: 'previous' };
const NEW: Version = { memoir: 'current' };

it('refuses a rolling upgrade from 0.13, and lets the node return to 0.13 under writes', async () => {
  const cluster = await Cluster.found({ version: OLD });
  const writers = new Writers(cluster);
  await writers.during(async () => {
    expect(await cluster.stop('a', 'SIGTERM')).toBe(0);
    await expect(cluster.start('a', 1, NEW)).rejects.toThrow('runs memoir 0.13 or earlier');
  });
  await writers.during(() => cluster.start('a', 1, OLD));
  await writers.during(() => cluster.elect('a'));
  await writers.stop();

  await writers.checkRows();
  expect(await cluster.hashes()).toHaveLength(1);
});
