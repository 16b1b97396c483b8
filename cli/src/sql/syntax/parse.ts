import { hasSqlDetails, loadModule, parseSync, scanSync, type RawStmt, type SelectStmt } from 'libpg-query';

import { EXIT, Failure } from '../../failure.js';
import { formatCount, LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import { Tokens } from './tokens.js';

export interface Syntax {
  readonly select: SelectStmt;
  readonly tokens: Tokens;
}

/** Parses one `select` with the parser of PostgreSQL. @throws `Failure` */
export async function parse(given: string): Promise<Syntax> {
  if (given.length > LIMITS.length)
    throw new Failure(EXIT.usage, `the statement has more than ${formatCount(LIMITS.length)} characters`);
  // Editors on Windows begin a file with a byte order mark, which PostgreSQL takes for a letter.
  const text = given.replace(/^\ufeff/, '').toWellFormed();
  if (text.includes('\0')) throw unsupported({ text, index: text.indexOf('\0') }, 'the character U+0000');
  await loadModule();
  const [first, second] = statementsIn(text);
  if (first?.stmt === undefined) throw new Failure(EXIT.usage, 'the statement is empty: write "select * from TABLE"');
  const tokens = new Tokens(text);
  const placeOf = (statement: RawStmt): Place => tokens.place(tokens.at(statement.stmt_location)?.start);
  if (!('SelectStmt' in first.stmt)) {
    const keyword = tokens.at(first.stmt_location)!.text.toUpperCase();
    throw unsupported(placeOf(first), keyword, 'SQL only reads here, with SELECT');
  }
  if (second !== undefined) throw unsupported(placeOf(second), 'a second statement');
  return { select: first.stmt.SelectStmt, tokens };
}

function statementsIn(text: string): readonly RawStmt[] {
  try {
    return text === '' ? [] : (parseSync(text).stmts ?? []);
  } catch (error) {
    if (!hasSqlDetails(error)) throw error;
    // Unlike the locations in the tree, this position counts characters.
    const before = Array.from(text).slice(0, error.sqlDetails!.cursorPosition).join('');
    const place = { text, index: before.length };
    if (/^(stack depth limit|memory exhausted)/.test(error.message)) throw tooDeep(place);
    throw refusal(place, shortened(error.message) + adviceAt(place));
  }
}

export function tooDeep(place: Place): Failure {
  return refusal(place, `the statement is nested more than ${LIMITS.depth} levels deep`);
}

/** The message for an open quote repeats the rest of the statement. */
function shortened(message: string): string {
  return message.length > 120 ? `${message.slice(0, 120).toWellFormed()}…` : message;
}

/** Advice for the notations of other databases, and for names that are keywords. */
function adviceAt({ text, index }: Place): string {
  const rest = text.slice(index);
  // A backtick is an operator in PostgreSQL, so the error may be after it.
  if (rest.startsWith('[') || /`\w+`/.test(text)) return '; names are quoted with double quotes';
  const word = /^[a-z_]+/i.exec(rest)?.[0];
  const isReserved = word !== undefined && scanSync(word).tokens[0]?.keywordName === 'RESERVED_KEYWORD';
  return isReserved ? '; if this keyword is a name, put it in double quotes' : '';
}
