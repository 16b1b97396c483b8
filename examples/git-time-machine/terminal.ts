import type { Buffer } from 'node:buffer';

import type { CommitRow } from './tables.ts';

const ID_DIGITS = 10;
const CHARACTERS_MAX = 72;

/** Prints to stdout. */
export function print(text: string | Buffer): void {
  process.stdout.write(text);
}

/** Prints a message to stderr. */
export function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** Exits if stdout cannot be written, without an error if its reader has ended, as in `… | head`. */
export function endWithOutput(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // On Windows, older versions of libuv report a closed pipe as EOF.
    if (error.code === 'EPIPE' || error.code === 'EOF') process.exit(0);
    say(`cannot write to stdout: ${error.message}`);
    process.exit(1);
  });
  // If only stderr is closed, the result can still be printed.
  process.stderr.on('error', () => undefined);
}

/** Replaces control characters, which could change the terminal, in text from a repository. */
export function plain(text: string): string {
  return text.replaceAll(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, '\ufffd');
}

/** Formats a count: `1 file`, `1,234 files`. */
export function count(number: number, thing: string): string {
  return `${number.toLocaleString('en')} ${thing}${number === 1 ? '' : 's'}`;
}

/** The day of a commit in UTC, such as `2026-03-01`. */
export function dayOf({ committedAt }: CommitRow): string {
  return new Date(committedAt * 1000).toISOString().slice(0, 10);
}

/** A commit on one line. */
export function commitLine(commit: CommitRow): string {
  const { id, author, subject } = commit;
  const name = author.replace(/ <[^<]*$/, '');
  return `${id.slice(0, ID_DIGITS)} ${dayOf(commit)} ${clipped(name)}: ${clipped(subject)}`;
}

/** Text from a repository, shortened to fit on a line. */
export function clipped(text: string): string {
  const characters = [...plain(text)];
  return characters.length > CHARACTERS_MAX ? `${characters.slice(0, CHARACTERS_MAX).join('')}…` : characters.join('');
}
