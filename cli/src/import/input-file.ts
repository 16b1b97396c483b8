import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { TextDecoder } from 'node:util';

import { MAGIC } from 'memoir/internal/avro';

import { EXIT, Failure } from '../failure.js';

type Bytes = AsyncIterable<Uint8Array>;

export interface InputFile {
  readonly name: string;
  /** The file's text, in pieces, without the byte order mark. @throws `Failure` at bytes that are no text */
  text(): AsyncGenerator<string, void, undefined>;
}

/** An Avro container file, which has not been checked yet. */
export interface AvroFile {
  readonly name: string;
  bytes(): Bytes;
}

const WORKBOOK = [0x50, 0x4b, 0x03, 0x04];

/**
 * @param path `-` for standard input
 * @param encoding the value of `--encoding`
 * @param format the value of `--format`
 */
export async function openInput(
  path: string,
  encoding: string | undefined,
  input: Bytes,
  format?: string,
): Promise<InputFile | AvroFile> {
  const bytes = path === '-' ? await collected(input) : (): Bytes => createReadStream(path);
  const name = path === '-' ? 'standard input' : path;
  const beginning = await firstBytes(bytes()).catch((error: unknown) => {
    throw unreadable(name, error);
  });
  const beginsWith = (magic: Iterable<number>): boolean => [...magic].every((byte, i) => beginning[i] === byte);
  const isNamedAvro = format === undefined ? /\.avro$/i.test(path) : format === 'avro';
  if (beginsWith(MAGIC) || isNamedAvro) return { name, bytes };
  if (beginsWith(WORKBOOK))
    throw new Failure(EXIT.usage, `${name} is a workbook or an archive: save the sheet as CSV (UTF-8)`);
  const file = { name, text: () => decoded(bytes(), encoding ?? 'utf-8', name) };
  // Other decoders accept most of UTF-16, and return a NUL beside each letter.
  if (/^.{0,3}\0.\0/s.test(await beginningOf(file.text(), 6))) throw notText(name, encoding ?? 'utf-8', 1);
  return file;
}

async function firstBytes(bytes: Bytes): Promise<readonly number[]> {
  const beginning: number[] = [];
  for await (const chunk of bytes) {
    beginning.push(...chunk.subarray(0, MAGIC.length));
    if (beginning.length >= MAGIC.length) break;
  }
  return beginning;
}

function notText(name: string, encoding: string, line: number): Failure {
  return new Failure(
    EXIT.usage,
    `${name} is not ${encoding.toUpperCase()}, near line ${line}: say --encoding with the file's encoding, such as ` +
      'windows-1252, or utf-16le for the "Unicode text" of Windows',
  );
}

function unreadable(name: string, error: unknown): Failure {
  const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
  return new Failure(
    EXIT.usage,
    isMissing ? `${name} does not exist` : `cannot read ${name}: ${(error as Error).message}`,
  );
}

function decoderFor(encoding: string): TextDecoder {
  try {
    return new TextDecoder(encoding, { fatal: true });
  } catch {
    throw new Failure(
      EXIT.usage,
      `${encoding} is not the name of an encoding: use one such as windows-1252 or utf-16le`,
    );
  }
}

async function* decoded(bytes: Bytes, encoding: string, name: string): AsyncGenerator<string, void, undefined> {
  const decoder = decoderFor(encoding);
  let line = 1;
  const decode = (chunk?: Uint8Array): string => {
    try {
      return decoder.decode(chunk, { stream: chunk !== undefined });
    } catch {
      // The error has no position. A later chunk can begin with the rest of a character.
      const replaced = new TextDecoder(encoding).decode(chunk);
      const [valid] = replaced.split(line === 1 ? '\ufffd' : /(?<=.{3})\ufffd/s, 1);
      throw notText(name, encoding, line + valid!.split('\n').length - 1);
    }
  };
  for await (const chunk of bytes) {
    const piece = decode(chunk);
    line += piece.split('\n').length - 1;
    yield piece;
  }
  yield decode();
}

async function collected(input: Bytes): Promise<() => Bytes> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of input) chunks.push(chunk);
  return () => Readable.from(chunks);
}

/** The beginning of a text, to find out how it is structured. */
export async function beginningOf(text: AsyncIterable<string>, length: number): Promise<string> {
  let beginning = '';
  for await (const piece of text) {
    beginning += piece;
    if (beginning.length >= length) break;
  }
  return beginning.slice(0, length);
}
