import { InvalidArgumentError, Option, type Command } from 'commander';

import type { Empty } from '../csv/columns.js';
import type { Quotes } from './tsv-quotes.js';

/** How to read a file, as far as it does not say so itself. */
export interface ReadingOptions {
  readonly format?: 'csv' | 'tsv' | 'ndjson' | 'json' | 'avro';
  readonly encoding?: string;
  readonly separator?: string;
  readonly quotes?: Quotes;
  readonly columns?: readonly string[];
  readonly map: ReadonlyMap<string, string>;
  readonly dates?: 'dmy' | 'mdy';
  readonly zone?: string;
  readonly decimal?: 'point' | 'comma';
  readonly empty: ReadonlyMap<string, Empty>;
  readonly spaces?: 'keep' | 'trim';
  readonly round?: boolean;
}

/** Adds the options for reading a file to a command. */
export function addReadingOptions(command: Command): void {
  const choice = (flags: string, description: string, choices: readonly string[]): Option =>
    new Option(flags, description).choices(choices);
  command
    .addOption(
      choice('--format <format>', 'by default, as the name and the content say', [
        'csv',
        'tsv',
        'ndjson',
        'json',
        'avro',
      ]),
    )
    .option('--encoding <name>', 'such as windows-1252 or utf-16le; by default, UTF-8')
    .option('--separator <character>', 'what separates the columns; by default, found in the file')
    .addOption(choice('--quotes <meaning>', 'quotes belong to the text, or enclose cells as in CSV', ['data', 'csv']))
    .option('--columns <fields>', 'the fields of the columns, in a file without a header: id,title,due', (text) =>
      text.split(','),
    )
    .option('--map <column=field>', 'the field of a column; "column=" leaves it out', parseMapping, new Map())
    .addOption(choice('--dates <order>', 'the order of dates such as 01/02/2026', ['dmy', 'mdy']))
    .option('--zone <zone>', 'the time zone of times that name none')
    .addOption(choice('--decimal <mark>', 'the decimal mark of numbers such as 1.234', ['point', 'comma']))
    .option('--round', 'round numbers that have too many digits, and cut times to milliseconds')
    .option(
      '--empty <meaning>',
      'an empty cell is absent, null or text; also for one field: note=text',
      parseEmpty,
      new Map(),
    )
    .addOption(choice('--spaces <what>', 'spaces around a text without quotes', ['keep', 'trim']));
}

function parseMapping(text: string, map: Map<string, string>): Map<string, string> {
  const at = text.lastIndexOf('=');
  if (at === -1) throw new InvalidArgumentError('Write COLUMN=FIELD.');
  return map.set(text.slice(0, at), text.slice(at + 1));
}

function parseEmpty(text: string, map: Map<string, Empty>): Map<string, Empty> {
  const [, field = '*', meaning] = /^(?:(.+)=)?(absent|null|text)$/.exec(text) ?? [];
  if (meaning === undefined)
    throw new InvalidArgumentError('Write absent, null or text, or one of them for a field: note=text.');
  return map.set(field, meaning as Empty);
}
