/** Serves the board from a file log until the process is killed: `node board-server DIR`. Prints its URL. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { nodeHandler } from '../../../src/entries/server-node.js';
import { serveBoard, serverTables } from './serve-board.js';

const log = fileLog({ dir: process.argv[2]!, segmentBytes: 50_000, snapshotEvery: { batches: 60 } });
const store = await openStore({ tables: serverTables, log });
const server = createServer(nodeHandler(serveBoard(store))).listen(0, '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
