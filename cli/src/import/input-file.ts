import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { TextDecoder } from 'node:util';

import { MAGIC } from 'memoir/internal/avro';

import { EXIT, Failure } from '../failure.js';

type Bytes = AsyncIterable<Uint8Array>;

/** A text file that has been read once, to know its encoding. */
export interface InputFile {
  readonly name: string;
  readonly encoding: string;
  /** The file's text, in pieces, without the byte order mark. */
  text(): AsyncGenerator<string, void, undefined>;
}

/** An Avro container file, which has not been checked yet. */
export interface AvroFile {
  readonly name: string;
  bytes(): Bytes;
}

const BEGINNING_BYTES = 4096;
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
  let found = encoding;
  let check: TextDecoder | undefined;
  let lines = 1;
  try {
    const isNamedAvro = format === undefined ? /\.avro$/i.test(path) : format === 'avro';
    if ((await beginsAsAvro(bytes())) || isNamedAvro) return { name, bytes };
    for await (const chunk of bytes()) {
      if (found === undefined) refuseWorkbook(chunk, name);
      found ??= encodingOf(chunk);
      check ??= decoderFor(found);
      check.decode(chunk, { stream: true });
      lines += chunk.filter((byte) => byte === 0x0a).length;
    }
    check?.decode();
  } catch (error) {
    if (error instanceof Failure) throw error;
    if (!(error instanceof TypeError)) throw unreadable(name, error);
    throw new Failure(
      EXIT.usage,
      `${name} is not ${found?.toUpperCase()}, near line ${lines}: ${encodingAdvice(encoding)}`,
    );
  }
  const known = found ?? 'utf-8';
  return { name, encoding: known, text: () => decoded(bytes(), known) };
}

async function beginsAsAvro(bytes: Bytes): Promise<boolean> {
  const beginning: number[] = [];
  for await (const chunk of bytes) {
    beginning.push(...chunk.subarray(0, MAGIC.length));
    if (beginning.length >= MAGIC.length) break;
  }
  return MAGIC.every((byte, i) => beginning[i] === byte);
}

function encodingAdvice(given: string | undefined): string {
  return given === undefined
    ? 'say --encoding windows-1252 if a Windows program in Western Europe or America wrote it, or the name of another'
    : 'say another --encoding, or leave it out';
}

function unreadable(name: string, error: unknown): Failure {
  const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
  return new Failure(
    EXIT.usage,
    isMissing ? `${name} does not exist` : `cannot read ${name}: ${(error as Error).message}`,
  );
}

function refuseWorkbook(chunk: Uint8Array, name: string): void {
  if (!WORKBOOK.every((byte, i) => chunk[i] === byte)) return;
  throw new Failure(EXIT.usage, `${name} is a workbook or an archive: save the sheet as CSV (UTF-8)`);
}

/** Detects the encoding by the byte order mark. Without one, ASCII letters in UTF-16 show as alternating zeros. */
function encodingOf(chunk: Uint8Array): string {
  if (chunk[0] === 0xff && chunk[1] === 0xfe) return 'utf-16le';
  if (chunk[0] === 0xfe && chunk[1] === 0xff) return 'utf-16be';
  // Rows in UTF-8 can have zeros, too, but not the names of their fields.
  const lineEnd = chunk.indexOf(0x0a);
  if (lineEnd !== -1 && !chunk.subarray(0, Math.max(lineEnd, 2)).includes(0)) return 'utf-8';
  const zeros = [0, 0];
  for (const [i, byte] of chunk.subarray(0, BEGINNING_BYTES).entries()) if (byte === 0) zeros[i % 2]!++;
  const most = Math.min(chunk.length, BEGINNING_BYTES) / 4;
  if (zeros[1]! > most) return 'utf-16le';
  return zeros[0]! > most ? 'utf-16be' : 'utf-8';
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

async function* decoded(bytes: Bytes, encoding: string): AsyncGenerator<string, void, undefined> {
  const decoder = decoderFor(encoding);
  for await (const chunk of bytes) yield decoder.decode(chunk, { stream: true });
  yield decoder.decode();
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
