/** A backup in S3: the result of `claimedLog` or `startBackup`. */
export interface MeasuredBackup {
  readonly url: string;
  status(): { readonly state: string; readonly head: number; readonly ageMs: number; readonly failures: number };
}

type Status = ReturnType<MeasuredBackup['status']>;

export const OF_BACKUPS = [
  {
    prometheus: 'memoir_backup_age_seconds',
    openTelemetry: 'memoir.backup.age',
    kind: 'gauge',
    unit: 's',
    help: 'Time since the backup was last up to date.',
    read: ({ ageMs }: Status) => ageMs / 1000,
  },
  {
    prometheus: 'memoir_backup_head',
    openTelemetry: 'memoir.backup.head',
    kind: 'gauge',
    unit: '{batch}',
    help: 'Offset of the newest batch in the backup.',
    read: ({ head }: Status) => head,
  },
  {
    prometheus: 'memoir_backup_failures_total',
    openTelemetry: 'memoir.backup.failures',
    kind: 'counter',
    unit: '{round}',
    help: 'Rounds of the backup that have failed.',
    read: ({ failures }: Status) => failures,
  },
] as const;
