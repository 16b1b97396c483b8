/** Writes `batch-entries-6.json` to the folder that it is given. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { openNode, type ConsensusListener } from '../../../../../src/entries/fsm.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { program } from '../releases/clusters-1f6edc7.js';
import { recordingCluster } from './node.js';

const dir = mkdtempSync(join(tmpdir(), 'memoir-golden-'));
const { consensus: recording, recorded } = recordingCluster();
let listener!: ConsensusListener;
const consensus = { start: (given: ConsensusListener) => recording.start((listener = given)) };
const node = await openNode({ ...program(), subscriptions: ['broker'], consensus, log: fileLog({ dir }) });
await node.run('add', 'early', { id: 'early' });
await sleep(500);
const taken = await listener.snapshot();
const snapshot = Buffer.concat(await Array.fromAsync(taken.persist())).toString('base64');
const subscription = node.store.changes({ name: 'broker', from: 1 }).subscribe(({ ack }) => ack());
const { index } = await node.run('add', 'late');
await sleep(1500);
subscription.unsubscribe();
const state = { jobs: [...node.store.now().jobs.scan()], lineage: node.store.lineage, index };
await node.close();
const golden = { ...state, snapshot, snapshotIndex: taken.index, entries: recorded() };
writeFileSync(join(process.argv[2]!, 'batch-entries-6.json'), `${JSON.stringify(golden, undefined, 2)}\n`);
rmSync(dir, { recursive: true });
