import { hasSqlDetails, loadModule, parseSync, scanSync, type RawStmt, type SelectStmt } from 'libpg-query';

import { EXIT, Failure } from '../../failure.js';
import { formatCount, LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import { Tokens } from './tokens.js';

/** The parser's messages for a statement that overflows its stack. */
const STACK_OVERFLOW = /^(stack depth limit|memory exhausted)/;
/** Characters of the parser's message that are shown. The one for an open quote repeats the rest of the statement. */
const MESSAGE_LENGTH = 120;

export interface Syntax {
  readonly select: SelectStmt;
  readonly tokens: Tokens;
}

/**
 * Parses one `select` with the parser of PostgreSQL.
 *
 * That parser knows every construct, so memoir can tell an unsupported `union` from a typing error. The parser is
 * large, so it is loaded only when a statement runs.
 *
 * @throws `Failure`
 */
export async function parse(given: string): Promise<Syntax> {
  const text = textForParser(given);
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

function textForParser(given: string): string {
  if (given.length > LIMITS.length)
    throw new Failure(EXIT.usage, `the statement has more than ${formatCount(LIMITS.length)} characters`);
  // Editors on Windows begin a file with a byte order mark, which PostgreSQL takes for a letter.
  const text = given.replace(/^\ufeff/, '').toWellFormed();
  // The parser reads a C string, so it would ignore what follows this character.
  if (text.includes('\0')) throw unsupported({ text, index: text.indexOf('\0') }, 'the character U+0000');
  return text;
}

function statementsIn(text: string): readonly RawStmt[] {
  try {
    return text === '' ? [] : (parseSync(text).stmts ?? []);
  } catch (error) {
    if (!hasSqlDetails(error)) throw error;
    // Unlike the locations in the tree, this position counts characters.
    const before = Array.from(text).slice(0, error.sqlDetails!.cursorPosition).join('');
    const place = { text, index: before.length };
    if (STACK_OVERFLOW.test(error.message)) throw tooDeep(place);
    throw refusal(place, shortened(error.message) + adviceAt(place));
  }
}

export function tooDeep(place: Place): Failure {
  return refusal(place, `the statement is nested more than ${LIMITS.depth} levels deep`);
}

function shortened(message: string): string {
  return message.length > MESSAGE_LENGTH ? `${message.slice(0, MESSAGE_LENGTH).toWellFormed()}…` : message;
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
