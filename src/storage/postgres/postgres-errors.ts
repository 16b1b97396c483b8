import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';

// The codes are those of the appendix "PostgreSQL Error Codes" of the manual. Messages depend on `lc_messages`.

/** A standby refuses writes with the first code, and the functions about WAL with the second. */
const STANDBY = ['25006', '55000'];

/** A function needs another setting, is not supported, is not granted, or does not exist. */
const FUNCTION_REFUSED = ['55000', '0A000', '42501', '42883'];

/**
 * A lost connection, a serialization failure or deadlock, too many connections, a shutdown or a cancelled statement, a
 * lock that is not free, a transaction that was idle, and tables that another session creates at the same time.
 */
const TRANSIENT = /^(?:08|40|53300|57|55P03|25P03|23505|42P07|42P06)/;

/** PgBouncer gives all its errors the code 08P01. These messages identify the permanent errors. */
const POOLER_REFUSAL = /authentication failed|no such (?:user|database)|not allowed|login rejected|SSL required/i;

/** The errors of `pg` itself for connections that have ended; they have no code. */
const LOST = /Connection terminated|connection error|timeout/i;

const STANDBY_ADVICE = 'the server is a hot standby, or read-only: connect to the primary';
const PASSWORD_ADVICE = 'check the user and the password';
const FILE_ADVICE = 'check the files that sslrootcert, sslcert and sslkey name';

const ADVICE: Readonly<Record<string, string>> = {
  '25006': STANDBY_ADVICE,
  '55000': STANDBY_ADVICE,
  '28P01': PASSWORD_ADVICE,
  '28000': `${PASSWORD_ADVICE}, and pg_hba.conf`,
  '3D000': 'create the database first',
  '42501':
    'a grant is missing. The role needs USAGE on the schema, and SELECT, INSERT, UPDATE and DELETE on memoir_blocks ' +
    'and memoir_values; to create these tables, it needs CREATE on the schema',
  '42P01': 'the tables of the log were dropped',
  '53100': 'the disk of the server is full: free some space',
  '55P03': 'another transaction holds a lock, or its commit waits for a synchronous standby',
};

/** A statement or a connection has taken too long. */
export class NoAnswer extends Error {
  constructor(what: string, ms: number) {
    super(`no ${what} within ${Math.round(ms)} ms`);
  }
}

function codeOf(error: unknown): string {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  return typeof code === 'string' ? code : '';
}

/** Whether the server has sent an error. Not by `instanceof`: a program's pool may be of another copy of `pg`. */
export function isServerError(error: unknown): boolean {
  return error instanceof Error && 'severity' in error;
}

/** Whether the server is a standby, which it may be only until a failover is complete. */
export function isStandby(error: unknown): boolean {
  return STANDBY.includes(codeOf(error));
}

export function isFunctionRefused(error: unknown): boolean {
  return FUNCTION_REFUSED.includes(codeOf(error));
}

/**
 * True if a certificate file named in the URL cannot be read. It checks the system call, because the Unix socket of a
 * restarting server is reported missing with the same error code, but by `connect`.
 */
function isUnreadableFile(error: unknown): boolean {
  const { syscall } = (error ?? {}) as { readonly syscall?: unknown };
  const code = codeOf(error);
  // A shortage of file descriptors is transient.
  return code === 'EISDIR' || (syscall === 'open' && code !== 'EMFILE' && code !== 'ENFILE');
}

/** Whether a retry may succeed without any change of configuration. */
export function isTransient(error: unknown): boolean {
  if (error instanceof NoAnswer) return true;
  if (isUnreadableFile(error)) return false;
  if (isServerError(error)) return TRANSIENT.test(codeOf(error)) && !POOLER_REFUSAL.test(messageOf(error));
  // Errors of sockets and of name lookups, as opposed to those of TLS and of URLs.
  return /^E(?:[A-Z]+|AI_[A-Z]+)$/.test(codeOf(error)) || LOST.test(messageOf(error));
}

/** @param isUncertain whether the server may have committed an attempt */
export function postgresError(cause: unknown, isUncertain: boolean): MemoirError {
  const code = codeOf(cause);
  // Do not attach this error as the cause: it contains the whole connection string, with the password.
  if (code === 'ERR_INVALID_URL') {
    const message = 'connectionString is not a valid URL: percent-encode the special characters of the password';
    return new MemoirError('OptionInvalid', message, { path: 'connectionString' });
  }
  const said = isServerError(cause) ? `${messageOf(cause)} (SQLSTATE ${code})` : messageOf(cause);
  const advice = isUnreadableFile(cause) ? FILE_ADVICE : ADVICE[code];
  const message = [`PostgreSQL: ${said}`, advice].filter(Boolean).join('; ');
  return new MemoirError(isUncertain ? 'OutcomeUnknown' : 'LogRefused', message, { cause });
}
