/**
 * Opens a log and, until the process is killed, appends to it (`write`), does nothing (`hold`) or reads it (`follow`):
 * `node file-log-writer DIR ROLE`. Prints `open HEAD` or `refused CODE`, then `have OFFSET` for each acknowledged or
 * read entry, and `failed CODE` if an append fails.
 */
import type { MemoirError } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';

const [dir, role] = process.argv.slice(2) as [string, 'write' | 'hold' | 'follow'];
const print = (text: string) => process.stdout.write(`${text}\n`);

/** The body of an entry, which depends only on its offset, so that a reader can check it. */
function body(offset: number): Uint8Array {
  const text = new TextEncoder().encode(`entry ${offset} `.repeat(1 + (offset % 40)));
  const long: number[] = [];
  for (let rest = offset * 2; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) {
      long.push(rest);
      break;
    }
    long.push((rest % 128) | 0x80);
  }
  return Uint8Array.from([...long, ...text]);
}

const schema = { avro: '"bytes"', notes: { 'memoir.fingerprint': 'a' }, fingerprint: 'a' };
const plan = fileLog({ dir, segmentBytes: 50_000 });

async function write(): Promise<void> {
  let log;
  try {
    log = await plan.open();
  } catch (error) {
    print(`refused ${(error as MemoirError).code}`);
    return;
  }
  print(`open ${log.head}`);
  if (role === 'hold') {
    setInterval(() => undefined, 1000);
    return;
  }
  for (;;) {
    const count = 1 + (log.head % 5);
    await log.append(
      Array.from({ length: count }, (_, i) => body(log.head + 1 + i)),
      schema,
    );
    print(`have ${log.head}`);
    if (log.head % 97 === 0) await log.compact(log.head - 3000);
  }
}

async function follow(): Promise<void> {
  const log = await plan.follow();
  print(`open ${log.head}`);
  for await (const { offset, body: found } of log.follow(log.floor)) {
    if (Buffer.compare(found, body(offset)) !== 0) print(`wrong ${offset}`);
    print(`have ${offset}`);
  }
}

await (role === 'follow' ? follow() : write()).catch((error: unknown) =>
  print(`failed ${(error as MemoirError).code}`),
);
