/**
 * An always-true condition that every writing transaction in PostgreSQL evaluates. It raises `synchronous_commit` from
 * `off` to `on` until the transaction ends, and keeps any other value. The value at the commit counts ("Write Ahead
 * Log" in the manual), so this needs no statement of its own, and leaves nothing in the session.
 */
export const SYNC_COMMIT = `(select set_config('synchronous_commit',
  coalesce(nullif(current_setting('synchronous_commit'), 'off'), 'on'), true) is not null)`;
