// Clients for the servers that editors use. TypeScript 7 speaks the Language Server Protocol
// (https://microsoft.github.io/language-server-protocol/), and TypeScript 5 the protocol of tsserver
// (`ts.server.protocol` in typescript.d.ts). Both frame their output with a Content-Length header.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { pathToFileURL } from 'node:url';

const modules = join(import.meta.dirname, '../../../node_modules');

/** A language server with one open file. Make one request at a time. */
export interface LanguageServer {
  /** Returns the names that are suggested at a zero-based position. */
  complete(line: number, character: number): Promise<string[]>;
  close(): Promise<void>;
}

async function* messagesOf<M>(output: Readable): AsyncGenerator<M, never> {
  let rest = Buffer.alloc(0);
  for await (const chunk of output) {
    rest = Buffer.concat([rest, chunk as Buffer]);
    for (;;) {
      const header = /^\s*Content-Length: (\d+)\r\n\r\n/.exec(rest.toString('latin1', 0, 64));
      if (header === null) break;
      const end = header[0].length + Number(header[1]);
      if (rest.length < end) break;
      yield JSON.parse(rest.toString('utf8', header[0].length, end)) as M;
      rest = rest.subarray(end);
    }
  }
  throw new Error('the language server has exited');
}

function start(program: string, ...flags: string[]) {
  const child = spawn(process.execPath, [join(modules, program), ...flags], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  async function close(): Promise<void> {
    child.stdin.end();
    await exited;
  }
  return { input: child.stdin, output: child.stdout, close };
}

interface LspMessage {
  readonly id?: number | string;
  readonly method?: string;
  readonly error?: { readonly message: string };
  readonly result?: { readonly items: readonly { readonly label: string }[] } | null;
}

export async function openInTypeScript7(file: string): Promise<LanguageServer> {
  const { input, output, close } = start('typescript/bin/tsc', '--lsp', '--stdio');
  const messages = messagesOf<LspMessage>(output);
  let lastId = 0;
  function send(message: object): void {
    const json = JSON.stringify({ jsonrpc: '2.0', ...message });
    input.write(`Content-Length: ${Buffer.byteLength(json)}\r\n\r\n${json}`);
  }
  async function request(method: string, params: object): Promise<LspMessage['result']> {
    send({ id: ++lastId, method, params });
    for (;;) {
      const { value: message } = await messages.next();
      if (message.error !== undefined) throw new Error(message.error.message);
      if (message.method === undefined) return message.result;
      // The server waits for the answers to its own requests.
      if (message.id !== undefined) send({ id: message.id, result: null });
    }
  }
  const uri = pathToFileURL(file).href;
  await request('initialize', { processId: process.pid, rootUri: null, capabilities: {} });
  send({ method: 'initialized', params: {} });
  const textDocument = { uri, languageId: 'typescript', version: 1, text: readFileSync(file, 'utf8') };
  send({ method: 'textDocument/didOpen', params: { textDocument } });
  return {
    async complete(line, character) {
      const list = await request('textDocument/completion', { textDocument: { uri }, position: { line, character } });
      // The label of an optional property ends with a question mark.
      return list?.items.map(({ label }) => label.replace(/\?$/, '')) ?? [];
    },
    close,
  };
}

interface TsserverMessage {
  readonly request_seq?: number;
  readonly body?: { readonly entries: readonly { readonly name: string }[] };
}

export async function openInTypeScript5(file: string): Promise<LanguageServer> {
  const { input, output, close } = start('typescript-5/bin/tsserver', '--disableAutomaticTypingAcquisition');
  const messages = messagesOf<TsserverMessage>(output);
  let seq = 0;
  async function request(command: string, args: object): Promise<TsserverMessage['body']> {
    input.write(`${JSON.stringify({ seq: ++seq, type: 'request', command, arguments: args })}\n`);
    for (;;) {
      const { value: message } = await messages.next();
      if (message.request_seq === seq) return message.body;
    }
  }
  await request('updateOpen', { openFiles: [{ file }] });
  return {
    async complete(line, character) {
      const list = await request('completionInfo', { file, line: line + 1, offset: character + 1 });
      return list?.entries.map(({ name }) => name) ?? [];
    },
    close,
  };
}
