/** Writes `deploy-entries-6.json` to the folder that it is given. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openNode, type ConsensusListener } from '../../../../../src/entries/fsm.js';
import { program } from '../releases/clusters-1f6edc7.js';
import { recordingCluster } from './node.js';

const { consensus: recording, recorded } = recordingCluster();
let listener!: ConsensusListener;
const consensus = { start: (given: ConsensusListener) => recording.start((listener = given)) };
const releaseIds: string[] = [];
let snapshot = '';
for (const release of [1, 2]) {
  await using node = await openNode({ ...program(), release, consensus });
  await node.run('add', `job ${release}`);
  releaseIds.push(node.status().releaseId);
  snapshot = Buffer.concat(await Array.fromAsync((await listener.snapshot()).persist())).toString('base64');
}
const golden = { releaseIds, snapshot, entries: recorded() };
writeFileSync(join(process.argv[2]!, 'deploy-entries-6.json'), `${JSON.stringify(golden, undefined, 2)}\n`);
