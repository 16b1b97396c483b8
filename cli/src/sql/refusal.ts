import { EXIT, Failure } from '../failure.js';
import { printable } from '../output/terminal.js';
import { textWidth } from '../output/text-width.js';

/** A position in a statement. */
export interface Place {
  readonly text: string;
  /** The position in the text, in UTF-16 units. */
  readonly index: number;
}

/** Characters that are shown on each side of a place. */
const EXCERPT_LENGTH = 36;

/** The error for a statement: its line and column, the problem, and the line with a mark under the place. */
export function refusal({ text, index }: Place, problem: string): Failure {
  const linesBefore = text.slice(0, index).split(/\r\n?|\n/);
  const [restOfLine] = text.slice(index).split(/[\r\n]/, 1);
  const before = Array.from(linesBefore.at(-1)!);
  const after = Array.from(restOfLine!);
  const sentence = `line ${linesBefore.length}, column ${before.length + 1}: ${printable(problem)}`;
  return new Failure(EXIT.usage, `${sentence}\n${excerpt(before, after)}`);
}

export function unsupported(place: Place, what: string, advice?: string): Failure {
  const problem = `${what} is not supported`;
  return refusal(place, advice === undefined ? problem : `${problem}: ${advice}`);
}

/** Two lines: the characters on both sides of a place, and a mark under the first one after it. */
function excerpt(before: readonly string[], after: readonly string[]): string {
  const ellipsisFor = (side: readonly string[]): string => (side.length > EXCERPT_LENGTH ? '…' : '');
  const left = printable(ellipsisFor(before) + before.slice(-EXCERPT_LENGTH).join(''));
  const right = printable(after.slice(0, EXCERPT_LENGTH).join('') + ellipsisFor(after));
  return `  ${left}${right}\n  ${' '.repeat(textWidth(left))}^`;
}
