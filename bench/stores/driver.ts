import { FOLDER } from '../durable/places.js';
import { commits, costs, estimate, waking } from './costs.js';
import { FolderStorage } from './folder-storage.js';
import { POSTGRES_URL, type StoresOrder } from './jobs.js';
import { load } from './load.js';
import { PostgresStorage } from './postgres-storage.js';

const PARTS = { load, costs, commits, waking, estimate };

const order = JSON.parse(process.argv[2]!) as StoresOrder;
const storage =
  order.log === 'folders' ? new FolderStorage(process.env[FOLDER]!) : new PostgresStorage(process.env[POSTGRES_URL]!);
console.log(JSON.stringify(await PARTS[order.part](storage, order)));
await storage.remove();
process.exit();
