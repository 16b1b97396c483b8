import type { Measured } from '../harness/measure.js';
import { below } from './below.js';
import { closing, compacting } from './history-removal.js';
import { pastCommands, pastFork, pastReads, pastSqlite, pastTimeline, pastWholeStates, pastWrite } from './past.js';
import { postgresCommits, postgresOpening, postgresReads, postgresWrite } from './postgres.js';
import { storedCommands, storedCommits, storedFollow, storedOpening, storedReads, storedWrite } from './stored.js';
import { head, opening, viewReads } from './window.js';

type Part = (order: never) => Measured | Promise<Measured>;

const PARTS: Readonly<Record<string, Part>> = {
  head,
  opening,
  views: viewReads,
  below,
  closing,
  compacting,
  storedWrite,
  storedOpening,
  storedReads,
  storedFollow,
  storedCommands,
  storedCommits,
  postgresWrite,
  postgresOpening,
  postgresReads,
  postgresCommits,
  pastWrite,
  pastReads,
  pastSqlite,
  pastWholeStates,
  pastFork,
  pastTimeline,
  pastCommands,
};

const order = JSON.parse(process.argv[2]!) as { readonly part: string };
console.log(JSON.stringify(await PARTS[order.part]!(order as never)));
process.exit(0);
