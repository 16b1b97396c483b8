/** A request that cannot be answered; `status` is the HTTP status code. */
export class RequestProblem extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The maximum length of a URL parameter. Keys can be long, but Node limits the URL and headers to 16 KiB. */
const TEXT_LENGTH_MAX = 12_000;

/** Reads the parameters of a request, which may hold anything. All methods throw `RequestProblem`. */
export class RequestParameters {
  readonly #search: URLSearchParams;

  constructor(search: string) {
    this.#search = new URLSearchParams(search);
  }

  /** The text of a parameter; undefined if it is missing or empty. */
  text(name: string): string | undefined {
    const text = this.#search.get(name);
    if (text === null || text === '') return undefined;
    if (text.length <= TEXT_LENGTH_MAX) return text;
    throw new RequestProblem(400, `${name} is too long: ${text.length} characters, the limit is ${TEXT_LENGTH_MAX}`);
  }

  required(name: string): string {
    const text = this.text(name);
    if (text === undefined) throw new RequestProblem(400, `${name} is missing`);
    return text;
  }

  /** A whole number from 0 to `max`; `usual` if it is missing. */
  count<A extends number | undefined>(name: string, usual: A, max = Number.MAX_SAFE_INTEGER): number | A {
    const text = this.text(name);
    if (text === undefined) return usual;
    if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
    throw new RequestProblem(400, `${name} must be a whole number from 0 to ${max}, got ${text.slice(0, 40)}`);
  }

  flag(name: string): boolean {
    return this.text(name) !== undefined;
  }
}
