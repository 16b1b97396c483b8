type Events = Partial<Pick<EventTarget, 'addEventListener' | 'removeEventListener'>>;

/** The globals of a browser page that a client uses. Workers and Node lack some or all of them. */
interface Page extends Events {
  readonly document?: Events & { readonly visibilityState: string };
  readonly location?: { readonly origin: string };
  readonly performance?: { getEntriesByType?(type: string): readonly { readonly nextHopProtocol?: string }[] };
}

export const page = globalThis as unknown as Page;

export function isHidden(): boolean {
  return page.document?.visibilityState === 'hidden';
}

/** See https://html.spec.whatwg.org/#page-transition-events and https://wicg.github.io/page-lifecycle/. */
export interface PageListeners {
  /** The browser may have a network again. */
  readonly online: () => void;
  /** The page ends, or enters the back/forward cache. */
  readonly pagehide: () => void;
  /** The page has loaded, or was restored from the back/forward cache. */
  readonly pageshow: () => void;
  readonly visibilitychange: () => void;
}

/** Lets the browser ask the user before the page is left. */
export class LeaveGuard {
  readonly #ask = (event: Event): void => event.preventDefault();

  /** Adds or removes the `beforeunload` listener. An idle one could keep the page out of the back/forward cache. */
  set(isOn: boolean): void {
    if (isOn) page.addEventListener?.('beforeunload', this.#ask);
    else page.removeEventListener?.('beforeunload', this.#ask);
  }
}

/** Returns the function that stops listening. */
export function listenToPage(listeners: PageListeners): () => void {
  const stops = Object.entries(listeners).map(([type, listener]: [string, () => void]) => {
    const target = type === 'visibilitychange' ? page.document : page;
    target?.addEventListener?.(type, listener);
    return () => target?.removeEventListener?.(type, listener);
  });
  return () => stops.forEach((stop) => stop());
}
