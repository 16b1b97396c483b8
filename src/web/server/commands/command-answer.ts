import { explainRefusal } from '../../../commands/rejection.js';
import type { CommandOutcome } from '../../protocol/commands.js';
import { toWire } from '../../protocol/wire-values.js';
import { JSON_HEADERS, type Reply } from '../http/exchange.js';
import { outputReply } from '../http/output-reply.js';
import { limitExceeded, ProblemError, problemReply } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import { Output } from '../resources/output.js';
import type { NoRoom } from './outcome-bound.js';
import { commandPath, type CheckedRequest } from './read-request.js';

/** Text up to this length is not charged to the user's memory: the accounting would cost more than a small command. */
const UNCHARGED_LENGTH = 2 ** 14;

/** The answer to `POST commands`. Each outcome is encoded when it is known, and then counts as the user's memory. */
export class CommandAnswer {
  readonly #context: RequestContext;
  readonly #request: CheckedRequest;
  #text: string;
  #output: Output | undefined;
  #count = 0;
  /** The error of the first command that was refused. */
  #refusal: ProblemError | undefined;
  #refusedPath: string | undefined;
  /** Set if the request has a single command, and that command is rejected. */
  #rejection: ProblemError | undefined;

  constructor(context: RequestContext, request: CheckedRequest) {
    this.#context = context;
    this.#request = request;
    this.#text = request.isSingle ? '' : '{"outcomes":[';
  }

  /** The number of commands that it answers so far. */
  get count(): number {
    return this.#count;
  }

  /** @throws `ProblemError` if the memory is refused */
  add(outcome: CommandOutcome): void {
    if (!this.#request.isSingle || outcome.status === 'accepted') return this.#addItem(outcome);
    const { status: _status, message = explainRefusal(outcome.code), ...details } = outcome;
    this.#rejection = new ProblemError(422, message === undefined ? details : { ...details, detail: message });
    this.#count++;
  }

  /** Adds a command that was not run, because the quota for stored outcomes is full. */
  refuse({ limit, retryAfter }: NoRoom): void {
    // A client frees quota by confirming earlier outcomes, so answer 413 if there are any: `memoir/client` then sends
    // fewer commands, and gets those outcomes. After a 429, it would send the same request for ever.
    const canConfirm = this.#request.client !== undefined && this.#count > 0;
    this.#refusal ??= limitExceeded(this.#context.limits, limit, canConfirm ? undefined : retryAfter);
    this.#refusedPath ??= commandPath(this.#count);
    this.#addItem(null);
  }

  /** @throws `ProblemError` */
  toReply(): Reply {
    const { isSingle } = this.#request;
    const error = this.#rejection ?? this.#refusal;
    if (error === undefined) return this.#end(isSingle ? '' : ']}');
    if (isSingle) throw error;
    // The members of the problem follow the outcomes, in the same object.
    const { status, headers, body } = problemReply({ ...error.problem, path: this.#refusedPath! });
    const reply = this.#end(`],${(body as string).slice(1)}`);
    return { status, headers: { ...reply.headers, ...headers }, body: reply.body };
  }

  #addItem(outcome: CommandOutcome | null): void {
    this.#write(`${this.#count++ > 0 ? ',' : ''}${JSON.stringify(toWire(outcome))}`);
  }

  #write(text: string): void {
    this.#text += text;
    if (this.#text.length <= UNCHARGED_LENGTH) return;
    this.#output ??= new Output(this.#context.charge());
    this.#output.write(this.#text);
    this.#text = '';
  }

  #end(text: string): Reply {
    if (this.#output === undefined) return { status: 200, headers: JSON_HEADERS, body: this.#text + text };
    this.#output.write(this.#text + text);
    return outputReply(this.#output);
  }
}
