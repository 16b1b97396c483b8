/** What the lives must reach, or the test would prove nothing about it. */
export const CASES = [
  'a rollback',
  'a required field that is deployed again after its rollback',
  'a field of a projection that changes its type',
  'an optional field of a projection that is removed',
  'a renamed field of a table that topN nests',
  'a renamed field of a projection that topN nests',
  'a field that returns after a release without it has written',
  'a reader that returns after it has missed batches',
  'changed options of a ready-made fold',
  'a release after a snapshot',
  'a release without any snapshot',
  'an online rebuild',
  'a shared log',
  'forgotten: a repair of a projection from the log',
  'forgotten: a repair of a projection from rows',
  'forgotten: a repair of a projection that another one reads',
  'forgotten: a repair after the rollback',
  'forgotten: a read-only store that folds its own rows',
  'truncated: a repair of a projection from rows',
  'truncated: wrong rows that no check can find',
  'recomputed: rows that differ from those of the writer',
  'recomputed: a store that has run through a release',
  'recorded: rows that differ from its own definition',
  'recorded: a store that has run through a release',
] as const;

export type Case = (typeof CASES)[number];
