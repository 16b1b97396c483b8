import { ValueProblem } from '../output/json-values.js';

export interface NumberStyle {
  readonly decimal?: 'point' | 'comma' | undefined;
  /** The column separator. */
  readonly separator: string;
}

/** Groups of three digits are separated by a mark of the other kind, an apostrophe or a space. */
const POINT = /^(?:[1-9]\d{0,2}(?:([,'’ \u00a0\u202f])\d{3}(?:\1\d{3})*)?|\d+)(?:\.\d*)?$|^\.\d+$/;
const COMMA = /^(?:[1-9]\d{0,2}(?:([.'’ \u00a0\u202f])\d{3}(?:\1\d{3})*)?|\d+)(?:,\d*)?$|^,\d+$/;

/** Reads a number as people and spreadsheets write it. Returns JavaScript notation. @throws `ValueProblem` */
export function readNumber(given: string, { decimal, separator }: NumberStyle): string {
  // a typographic minus sign
  const text = given.trim().replace('\u2212', '-');
  if (/^[+-]?\d+(?:e[+-]?\d+)?$/i.test(text) || /^(?:NaN|-?Infinity)$/.test(text)) return text;
  const [, sign, digits, exponent = ''] = /^([+-]?)([\d.,'’ \u00a0\u202f]*\d[.,]?)(e[+-]?\d+)?$/i.exec(text) ?? [];
  if (digits === undefined) throw new ValueProblem(`is ${JSON.stringify(given)}, which is not a number`);
  const withPoint = POINT.test(digits) ? digits.replace(/[^\d.]/g, '') : undefined;
  const withComma = COMMA.test(digits) ? digits.replace(/[^\d,]/g, '').replace(',', '.') : undefined;
  const chosen = { point: withPoint, comma: withComma }[decimal ?? 'point'];
  // Where commas separate columns, a point can only be the decimal mark.
  const isSettled = decimal !== undefined || (separator === ',' && !digits.includes(','));
  if (isSettled && chosen !== undefined) return `${sign}${chosen}${exponent}`;
  if (isSettled || (withPoint ?? withComma) === undefined)
    throw new ValueProblem(
      `is ${JSON.stringify(given)}, which is not a number${decimal ? ` with a decimal ${decimal}` : ''}`,
    );
  if (withPoint !== undefined && withComma !== undefined && Number(withPoint) !== Number(withComma))
    throw new ValueProblem(
      `is ${JSON.stringify(given)}, that is ${Number(withPoint)} or ${Number(withComma)}: say --decimal point or comma`,
      ['--decimal <point|comma>'],
    );
  return `${sign}${withPoint ?? withComma}${exponent}`;
}

/** Whether a number such as 1,234 depends on the decimal mark. Where commas separate columns, 1.234 does not. */
export function isAmbiguous(given: string, separator: string): boolean {
  const [, mark] = /^[+\u2212-]?[1-9]\d{0,2}([.,])\d{3}$/.exec(given.trim()) ?? [];
  return mark === ',' || (mark === '.' && separator !== ',');
}

/** The decimal mark that a number such as 1,234.50 or 0,5 shows; undefined if it fits both or neither. */
export function decimalMarkOf(given: string): NumberStyle['decimal'] {
  const digits = given.trim().replace(/^[+\u2212-]/, '');
  const fitsPoint = POINT.test(digits);
  const fitsComma = COMMA.test(digits);
  if (fitsPoint === fitsComma) return undefined;
  return fitsPoint ? 'point' : 'comma';
}
