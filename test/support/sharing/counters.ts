import * as t from 'io-ts';

import { table } from '../../../src/entries/index.js';
import { etcdLog } from '../../../src/entries/log-etcd.js';
import { jetstreamLog } from '../../../src/entries/log-jetstream.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import type { SharedLogOptions, SharedLogPlan } from '../../../src/entries/log-shared.js';
import type { SequentialModel } from '../../../src/entries/testing.js';

/** Counters, and each addition to one, by the id of its transaction. */
export const tables = {
  counters: table(t.strict({ name: t.string, value: t.number }), { primaryKey: 'name' }),
  additions: table(t.strict({ id: t.string, counter: t.string, value: t.number }), { primaryKey: 'id' }),
};

export interface CounterInput {
  readonly counter: string;
  readonly adds: boolean;
}

/** An operation returns the value of the counter after it. */
export const counterModel: SequentialModel<number, CounterInput, number> = {
  initial: 0,
  step: (value, { adds }) => [adds ? value + 1 : value, adds ? value + 1 : value],
  about: ({ counter }) => counter,
};

export type Engine = 'etcd' | 'jetstream' | 'postgres';

export function openLog(engine: Engine, urls: readonly string[], options: SharedLogOptions): SharedLogPlan {
  if (engine === 'postgres') return postgresLog({ connectionString: urls[0], ...options });
  return engine === 'etcd' ? etcdLog({ endpoints: urls, ...options }) : jetstreamLog({ servers: urls, ...options });
}
