import type { Workload } from './workload.js';

/** The workloads, as described in the report. */
export const TITLES: Record<Workload, string> = {
  W1: 'load in one transaction, per row',
  W5hit: 'get by id, existing',
  W5miss: 'get by id, missing',
  W6: 'find by compound key',
  W7: 'range of 100 rows',
  W8: 'scan by id, per row',
  W9: 'scan by namespace, per row',
  W9s: 'scan by status, per row',
  W2: 'insert, 1 per transaction',
  W3: 'insert, 100 per transaction, per row',
  W4a: 'update, 1 per transaction',
  W4b: 'update, 100 per transaction, per row',
  W11ref: 'update again, without open views',
  W11: 'update, with 1,000 open views',
  W11read: 'get from an open view',
  W10a: 'delete, 1 per transaction',
  W10b: 'delete, 100 per transaction, per row',
  W12: 'write a snapshot, per row',
  W12restore: 'restore a snapshot, per row',
};
