import { EXIT, Failure } from '../failure.js';
import { printable } from '../output/terminal.js';
import { textWidth } from '../output/text-width.js';

/** A position in a statement. */
export interface Place {
  readonly text: string;
  /** In UTF-16 units. */
  readonly index: number;
}

/** Characters that are shown on each side of a place. */
const CONTEXT = 36;

/** The error for a statement: its line and column, the problem, and the line with a mark under the place. */
export function refusal({ text, index }: Place, problem: string): Failure {
  const lines = text.slice(0, index).split(/\r\n?|\n/);
  const before = Array.from(lines.at(-1)!);
  const after = Array.from(/^[^\r\n]*/.exec(text.slice(index))![0]);
  const left = printable((before.length > CONTEXT ? '…' : '') + before.slice(-CONTEXT).join(''));
  const right = printable(after.slice(0, CONTEXT).join('') + (after.length > CONTEXT ? '…' : ''));
  const sentence = `line ${lines.length}, column ${before.length + 1}: ${printable(problem)}`;
  return new Failure(EXIT.usage, `${sentence}\n  ${left}${right}\n  ${' '.repeat(textWidth(left))}^`);
}

export function unsupported(place: Place, what: string, advice?: string): Failure {
  return refusal(place, `${what} is not supported${advice === undefined ? '' : `: ${advice}`}`);
}
