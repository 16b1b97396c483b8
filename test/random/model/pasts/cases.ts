/** What the lives must reach, or the test would prove nothing about it. */
export const CASES = [
  'a new projection',
  'a changed fold',
  'a changed fold with an unchanged reader',
  'a new optional field',
  'a new required field',
  'a changed shape with the same version',
  'a rollback',
  'a rollback that removes a projection',
  'a rollback that removes an optional field',
  'a reader that has run through a release and its rollback',
  'adopting the recomputed past',
  'an erasure of a row',
  'an erasure of a field',
  'an erasure after a changed fold',
  'an erasure that a reader follows',
  'a state that is readable between lost ones and their erasure',
  'recorded: rows of another fold',
  'recorded: a refusal before a release',
  'recorded: a refusal of a lost state',
  'recorded: an undeployed projection',
  'recomputed: by default',
  'recomputed: rows that were never recorded',
  'recomputed: rows that differ from the recorded ones',
  'recomputed: a lost state',
  'recomputed: an undeployed projection',
  'recomputed: a refusal without the first batches',
  'recomputed: from rows, without the first batches',
  'recomputed: a refusal of a searched projection',
] as const;

export type Case = (typeof CASES)[number];

/** Notes that a life has reached a case, if the condition holds. */
export type Reach = (name: Case, condition?: boolean) => void;
